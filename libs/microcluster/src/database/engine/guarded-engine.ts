/**
 * An SQL engine that takes no new writes while the disk is nearly full, where what has begun may end, and no new rows
 * while the database must not grow.
 */
import type {
  SqlAcquireOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlParameter,
  SqlResult,
  SqlRunOptions,
  TransactionMode,
} from '@microcluster/dqlite';
import { classify, ForwardingConnection, ForwardingEngine } from '@microcluster/dqlite/internal';
import { TABLE_REGISTRY } from '../schema/table-registry.js';

/** What is asked before each write. */
export interface WriteGate {
  /** @throws when nothing may be written now */
  requireSpace(): void;
}

/** What is asked before each statement that adds rows. */
export interface GrowthGate {
  readonly isShort: boolean;
  /** @throws when the database must not grow now */
  requireMemory(): void;
}

const ENDLESS: GrowthGate = { isShort: false, requireMemory: () => undefined };

/** `engine`, with `gate` in front of what writes, and `growth` in front of what adds rows. */
export function guardedEngine(
  engine: SqlEngine,
  gate: WriteGate,
  growth: GrowthGate = ENDLESS,
): SqlEngine {
  return new GuardedEngine(engine, gate, growth);
}

class GuardedEngine extends ForwardingEngine {
  constructor(
    inner: SqlEngine,
    private readonly gate: WriteGate,
    private readonly growth: GrowthGate,
  ) {
    super(inner);
  }

  override async run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    requireRoomFor(sql, options, false, this.gate, this.growth);
    return super.run(sql, parameters, options);
  }

  override async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    if (options?.write === true) this.gate.requireSpace();
    return new GuardedConnection(await super.acquire(options), this.gate, this.growth);
  }
}

class GuardedConnection extends ForwardingConnection {
  constructor(
    inner: SqlConnection,
    private readonly gate: WriteGate,
    private readonly growth: GrowthGate,
  ) {
    super(inner);
  }

  override async run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    requireRoomFor(sql, options, this.inTransaction, this.gate, this.growth);
    return super.run(sql, parameters, options);
  }

  override async begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    if (mode === 'immediate') this.gate.requireSpace();
    return super.begin(mode, options);
  }
}

/** @throws when a gate does not let the statement pass; a transaction that has begun may end */
function requireRoomFor(
  sql: string,
  options: SqlRunOptions | undefined,
  inTransaction: boolean,
  gate: WriteGate,
  growth: GrowthGate,
): void {
  if (!inTransaction && isWrite(sql)) gate.requireSpace();
  if (!growth.isShort) return;
  if (addsRows(sql) || options?.followedBy?.some((next) => addsRows(next.sql)))
    growth.requireMemory();
}

/** Statements that add to the log; everything else, such as PRAGMA, passes. */
function isWrite(sql: string): boolean {
  const { kind, writes } = classify(sql);
  return kind === 'write' || kind === 'ddl' || (kind === 'begin' && writes);
}

const INSERTING = /\b(?:INSERT|REPLACE)\b(?:\s+OR\s+\w+)?\s+INTO\s+["'`[]?(\w+)/i;

/** Whether an application's table gets rows. The cluster has few, and a larger member must be able to join. */
function addsRows(sql: string): boolean {
  if (classify(sql).kind !== 'write') return false;
  const table = INSERTING.exec(sql)?.[1];
  return table !== undefined && !TABLE_REGISTRY.isFrameworkTable(table);
}
