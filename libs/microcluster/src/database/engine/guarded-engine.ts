/**
 * An SQL engine that rejects new writes while the disk is nearly full, and new rows while memory is low. A transaction
 * that began before the disk filled up may finish.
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
import { foldName } from '../sql/sql-literals.js';

/** Checked before each write. */
export interface WriteGate {
  /** @throws if writes are currently not allowed */
  requireSpace(): void;
}

/** Checked before each statement that inserts rows. */
export interface GrowthGate {
  readonly isMemoryLow: boolean;
  /** Tables that may grow anyway, in addition to the framework's. */
  readonly exemptTables?: readonly string[];
  /** @throws if the database currently must not grow */
  requireMemory(): void;
}

const UNLIMITED_GROWTH: GrowthGate = { isMemoryLow: false, requireMemory: () => undefined };

/** Wraps `engine`, so that writes must pass `gate`, and inserts must also pass `growth`. */
export function guardedEngine(
  engine: SqlEngine,
  gate: WriteGate,
  growth: GrowthGate = UNLIMITED_GROWTH,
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

/** @throws if a gate rejects the statement. Statements in an open transaction skip the disk check. */
function requireRoomFor(
  sql: string,
  options: SqlRunOptions | undefined,
  inTransaction: boolean,
  gate: WriteGate,
  growth: GrowthGate,
): void {
  const statements = options?.batch ?? [{ sql }, ...(options?.followedBy ?? [])];
  if (!inTransaction && statements.some((next) => isWrite(next.sql))) gate.requireSpace();
  if (!growth.isMemoryLow) return;
  if (statements.some((next) => addsRows(next.sql, growth.exemptTables))) growth.requireMemory();
}

/** Whether the statement appends to the Raft log. A PRAGMA, for example, does not. */
function isWrite(sql: string): boolean {
  const { kind, writes } = classify(sql);
  return kind === 'write' || kind === 'ddl' || (kind === 'begin' && writes);
}

/**
 * Whether the statement inserts into an application table. The cluster's tables are exempt: they are small, and a
 * member with more memory must be able to join.
 */
function addsRows(sql: string, exemptTables: readonly string[] = []): boolean {
  const { verb, target } = classify(sql);
  const table = verb === 'INSERT' || verb === 'REPLACE' ? target?.name : undefined;
  if (table === undefined || TABLE_REGISTRY.isFrameworkTable(table)) return false;
  return !exemptTables.some((exempt) => foldName(exempt) === foldName(table));
}
