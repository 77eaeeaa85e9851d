/**
 * An SQL engine that rejects new writes while the disk is nearly full, and new rows while memory is low. A transaction
 * that began before the disk filled up may finish. Deletes pass, because they are the way out of both conditions.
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
import { TABLE_REGISTRY } from '../tables/table-registry.js';
import { foldName } from '../sql/sql-literals.js';

/** Checked before each write. */
export interface WriteGuard {
  readonly hasSpace: boolean;
  /** @throws if writes are currently not allowed */
  requireSpace(): void;
}

/** Checked before each statement that inserts rows. */
export interface GrowthGuard {
  readonly isMemoryLow: boolean;
  /** Tables that may grow anyway, in addition to the framework's. */
  readonly exemptTables?: readonly string[];
  /** @throws if the database currently must not grow */
  requireMemory(): void;
}

export interface Guards {
  readonly space: WriteGuard;
  /** Default: no limit. */
  readonly growth?: GrowthGuard;
  /** Whether the engine itself rejects a write that does not fit on the disk. If not, deletes need `space` too. */
  readonly survivesFullDisk: () => boolean;
}

/** Wraps `engine`, so that writes must pass the gates. */
export function guardedEngine(engine: SqlEngine, guards: Guards): SqlEngine {
  return new GuardedEngine(engine, guards);
}

class GuardedEngine extends ForwardingEngine {
  constructor(
    inner: SqlEngine,
    private readonly guards: Guards,
  ) {
    super(inner);
  }

  override async run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    requireRoomFor(sql, options, false, this.guards);
    return super.run(sql, parameters, options);
  }

  override async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    return new GuardedConnection(await super.acquire(options), this.guards);
  }
}

/** A transaction can always begin, because it may only delete. Its statements are checked instead. */
class GuardedConnection extends ForwardingConnection {
  private hasBegunWithSpace = false;

  constructor(
    inner: SqlConnection,
    private readonly guards: Guards,
  ) {
    super(inner);
  }

  override async run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    // The statement may be a BEGIN.
    if (!this.inTransaction) this.hasBegunWithSpace = this.guards.space.hasSpace;
    requireRoomFor(sql, options, this.hasBegunWithSpace, this.guards);
    return super.run(sql, parameters, options);
  }

  override begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    this.hasBegunWithSpace = this.guards.space.hasSpace;
    return super.begin(mode, options);
  }
}

/** @throws if a gate rejects the statement */
function requireRoomFor(
  sql: string,
  options: SqlRunOptions | undefined,
  mayUseReserve: boolean,
  { space, growth, survivesFullDisk }: Guards,
): void {
  const lacksSpace = !mayUseReserve && !space.hasSpace;
  if (!lacksSpace && growth?.isMemoryLow !== true) return;
  const statements = options?.batch ?? [{ sql }, ...(options?.followedBy ?? [])];
  const needsSpace = (next: string): boolean =>
    isWrite(next) && !(isDelete(next) && survivesFullDisk());
  if (lacksSpace && statements.some((next) => needsSpace(next.sql))) space.requireSpace();
  if (growth?.isMemoryLow !== true) return;
  if (statements.some((next) => addsRows(next.sql, growth.exemptTables))) growth.requireMemory();
}

/** Whether the statement appends to the Raft log. A PRAGMA, for example, does not. */
function isWrite(sql: string): boolean {
  const { kind } = classify(sql);
  return kind === 'write' || kind === 'ddl';
}

function isDelete(sql: string): boolean {
  const { verb } = classify(sql);
  return verb === 'DELETE' || verb === 'DROP';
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
