/**
 * Applies the running cluster's limits to a dry run. The copy's node works out what a commit needs, as the leader
 * would. It does not reject the commit for the cluster's memory, so that the error can state the whole amount.
 */
import type { SqlCallOptions, SqlEngine, SqlExecutor } from '@microcluster/dqlite';
import {
  isMemoryShortage,
  type PromiseCall,
  rejectedGrowth,
  wrapEngine,
} from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../../errors/microcluster-error.js';
import {
  readDatabaseSize,
  readDiskUsage,
  readMemoryUsage,
  type DatabaseSize,
  type MemoryUsage,
} from '../../engine/database-size.js';
import { explainShortage } from '../../engine/guarded-engine.js';
import {
  largestTransaction,
  MEMORY_FACTORS,
  neededToRestart,
  SMALL_TRANSACTION_BYTES,
} from '../../engine/memory-model.js';
import type { StandaloneNode } from '../../engine/standalone-node.js';
import { surveyMemory } from './member-memory.js';

const MIB = 2 ** 20;
/** The capacity that a node needs for data of which it has no compressed snapshot yet. */
const CAPACITY_FACTOR = 3.5;

/** In bytes. */
export interface ClusterLimits extends Pick<MemoryUsage, 'memory' | 'largestTransaction'> {
  readonly size: DatabaseSize;
  /** By how much the voters' capacity exceeds what the data needs. */
  readonly spareCapacity: number;
}

type Judged = MemoryUsage['judged'];

/** The database as one connection sees it. */
interface DatabaseState {
  readonly bytes: number;
  /** Changes with the schema. */
  readonly cookie: unknown;
}

/** @param rejected the transaction's result, if the copy's own memory has run out during the commit */
type CommitCheck = (rejected: DatabaseState | undefined) => Promise<void>;

/** Asks the leader, or the members if the leader's engine reports no limits. */
export async function readClusterLimits(
  sql: Pick<SqlExecutor, 'run'>,
  stateDir: string,
  options: SqlCallOptions,
): Promise<ClusterLimits> {
  const size = await readDatabaseSize(sql, options);
  const { needed = 0, available = Infinity } = (await readDiskUsage(sql, options)) ?? {};
  const limits = { size, spareCapacity: available - needed };
  const usage = await readMemoryUsage(sql, options);
  if (usage !== undefined) return { ...usage, ...limits };
  const { majority, smallest } = await surveyMemory(sql, stateDir, options);
  return {
    ...limits,
    memory: majority,
    largestTransaction: largestTransaction(smallest - size.total),
  };
}

/** Returns an engine on which a commit fails with `MEMORY_FULL` or `DISK_FULL` if it would on the cluster. */
export async function withinLimits(
  { sql, storage }: StandaloneNode,
  limits: ClusterLimits,
  signal: AbortSignal,
): Promise<SqlEngine> {
  const { total: copied } = await readDatabaseSize(sql, { signal });
  const capacity = Math.max(copied * CAPACITY_FACTOR + limits.spareCapacity, 1);
  if (capacity < Infinity) await storage?.setCapacity(Math.ceil(capacity), signal);
  const judge = async () => (await readMemoryUsage(sql, { signal }))?.judged;
  // Discard the figures of the transaction that has filled the copy.
  await judge();
  const check: CommitCheck = async (rejected) => {
    let judged = await judge();
    if (judged?.database === 0 && rejected !== undefined)
      judged = estimate(judged, await readState(sql, { signal }), rejected, limits);
    if (judged !== undefined) requireMemory(judged, copied, limits);
  };
  return wrapEngine(
    sql,
    () => (call) => (call.method === 'commit' ? commit(call, check) : call.next()),
  );
}

async function readState(
  sql: Pick<SqlExecutor, 'run'>,
  options?: SqlCallOptions,
): Promise<DatabaseState> {
  const { total } = await readDatabaseSize(sql, options);
  const { rows } = await sql.run('PRAGMA schema_version', [], options);
  return { bytes: total, cookie: rows[0]?.[0] };
}

/** Completes the figures of a commit that the node could not judge. They exceed a limit only if the commit would. */
function estimate(
  judged: Judged,
  before: DatabaseState,
  after: DatabaseState,
  limits: ClusterLimits,
): Judged {
  const added = after.bytes - before.bytes;
  if (added <= SMALL_TRANSACTION_BYTES) return judged;
  const transaction = Math.max(judged.transaction, added);
  // The leader is more lenient if at most half of the written pages are new, unless that makes the transaction too large.
  const isMostlyNew = 2 * (added - limits.size.free) > limits.largestTransaction;
  const changesSchema = after.cookie !== before.cookie;
  if (!isMostlyNew && !changesSchema) return { ...judged, transaction };
  const factor = MEMORY_FACTORS[isMostlyNew && changesSchema ? 'schemaChange' : 'restart'];
  return { transaction, database: after.bytes, needed: after.bytes * factor };
}

/** @param copied the copy's size before the migrations. Its pages are fuller than the cluster's. */
function requireMemory(judged: Judged, copied: number, limits: ClusterLimits): void {
  const { total, free } = limits.size;
  const size = judged.database + Math.max(0, total - free - copied);
  const grows = judged.database > 0 && size > total;
  const forGrowth = grows ? neededOnCluster(judged, size, size - total) - limits.memory : 0;
  const forPages = (judged.transaction - limits.largestTransaction) * MEMORY_FACTORS.transaction;
  const missing = Math.max(forGrowth, forPages);
  if (missing <= 0) return;
  // A majority of the voters limits the database's size, and the smallest member limits a transaction.
  const smallest = total + limits.largestTransaction * MEMORY_FACTORS.transaction;
  const [memory, subject, object] =
    forGrowth >= forPages
      ? [limits.memory, 'they have', 'them']
      : [smallest, 'the smallest has', 'it'];
  const inMib = (bytes: number): number => Math.ceil(bytes / MIB);
  const database = inMib(Math.max(size, total));
  const [needed, reachable] = [inMib(memory + missing), inMib(memory)];
  const message =
    `the migrations change ${inMib(judged.transaction)} MiB in one transaction, and leave a database of ${database} MiB. ` +
    `That needs ${needed} MiB of memory on each member, and ${subject} ${reachable} MiB for the database. ` +
    `Give ${object} at least ${needed - reachable} MiB more, or delete rows and run "microctl database compact"`;
  throw new MicroclusterError('MEMORY_FULL', { database, needed, reachable }, { message });
}

/** The cluster fills its free pages first, so fewer of a transaction's pages may be new there than in the copy. */
function neededOnCluster(judged: Judged, size: number, added: number): number {
  const isInsert = judged.needed > judged.database * MEMORY_FACTORS.schemaChange;
  const isMostlyNew = 2 * added > judged.transaction;
  return isInsert || isMostlyNew ? (judged.needed * size) / judged.database : neededToRestart(size);
}

/** If this machine's own memory has run out, the figures up to then may already exceed the cluster's limit. */
async function commit(
  { connection, options, next }: PromiseCall,
  check: CommitCheck,
): Promise<void> {
  // If the transaction has already failed, the commit reports why.
  const pending = connection && (await readState(connection, options).catch(() => undefined));
  let rejected: DatabaseState | undefined;
  try {
    await next();
  } catch (error) {
    if (rejectedGrowth(error) !== undefined) explainShortage(error);
    if (isMemoryShortage(error)) rejected = pending;
    throw error;
  } finally {
    await check(rejected);
  }
}
