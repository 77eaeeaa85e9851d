/**
 * An engine wrapper that rejects new writes while the disk is nearly full. A transaction that began before that may finish.
 *
 * The leader limits the size of the database. If its engine cannot, or if this member is much smaller than the majority,
 * this wrapper rejects statements by their verb while the database is at the limit of the memory. Deletes pass, because
 * they end both conditions.
 */
import { isDqliteError } from '@microcluster/dqlite';
import {
  AsyncScopes,
  type Call,
  classify,
  isMemoryShortage,
  type PromiseCall,
  rejectedGrowth,
  type Wrapper,
} from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';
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
}

const reserveScope = new AsyncScopes<true>();

/** Lets the writes of `work` use the reserve of disk space, as deletes do. The engine rejects those that do not fit. */
export function usingReserve<T>(work: () => Promise<T>): Promise<T> {
  return reserveScope.run(true, work);
}

interface Transaction {
  readonly hasBegunWithSpace: boolean;
  /** A migration or a restore inserts rows in place of others, so the leader judges it by its result. */
  changesSchema: boolean;
}

/** A transaction can always begin, because it may only delete. Its statements are checked instead. */
export function guarding(guards: Guards): Wrapper {
  return () => {
    let transaction: Transaction = { hasBegunWithSpace: false, changesSchema: false };
    const check = async (call: PromiseCall): Promise<unknown> => {
      requireRoomFor(call.statements, transaction, guards);
      return call.next().catch(explainShortage);
    };
    return (call) => {
      // Any call outside a transaction may begin one, because a statement may be a BEGIN.
      if (call.connection?.inTransaction !== true)
        transaction = { hasBegunWithSpace: guards.space.hasSpace, changesSchema: false };
      if (call.method === 'run' || call.method === 'batch') return check(call);
      return call.method === 'commit' ? call.next().catch(explainShortage) : call.next();
    };
  };
}

/** Gives the leader's rejection the same code as the guard's. */
export function explainShortage(cause: unknown): never {
  const growth = rejectedGrowth(cause);
  if (!isDqliteError(cause) || (growth === undefined && !isMemoryShortage(cause))) throw cause;
  const { database = 0, needed = 0, available = 0 } = growth ?? {};
  const advice = growth === undefined ? 'change fewer rows in one transaction, delete' : 'delete';
  const message = `The write was rolled back, because ${cause.serverMessage}; ${advice} what is not needed, or give the members more`;
  throw cause.code === 'DISK_FULL'
    ? new MicroclusterError(
        'DISK_FULL',
        { directory: '', free: available, minimum: needed },
        { message: `${message} disk space`, cause },
      )
    : new MicroclusterError(
        'MEMORY_FULL',
        { database, needed, reachable: available },
        { message: `${message} memory`, cause },
      );
}

/** @throws if a gate rejects one of the statements */
function requireRoomFor(
  statements: Call['statements'],
  transaction: Transaction,
  { space, growth }: Guards,
): void {
  const lacksSpace = !transaction.hasBegunWithSpace && !space.hasSpace && !reserveScope.get();
  if (!lacksSpace && growth?.isMemoryLow !== true) return;
  // A delete may free space, and the engine rejects it if it does not fit.
  const needsSpace = (next: string): boolean => isWrite(next) && !isDelete(next);
  if (lacksSpace && statements.some((next) => needsSpace(next.sql))) space.requireSpace();
  for (const next of statements) {
    transaction.changesSchema ||= classify(next.sql).kind === 'ddl';
    if (!transaction.changesSchema && insertsRows(next.sql, growth?.exemptTables))
      growth?.requireMemory();
  }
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
 * Whether the statement adds rows to an application table. The cluster's tables are exempt: they are small, and a member
 * with more memory must be able to join.
 */
function insertsRows(sql: string, exemptTables: readonly string[] = []): boolean {
  const { verb, target } = classify(sql);
  if (target === undefined || TABLE_REGISTRY.isFrameworkTable(target.name)) return false;
  if (exemptTables.some((exempt) => foldName(exempt) === foldName(target.name))) return false;
  return verb === 'INSERT' || verb === 'REPLACE';
}
