/** Asks the leader how much space the database takes, and whether a write has lacked space. */
import type { SqlCallOptions, SqlExecutor } from '@microcluster/dqlite';
import type { AnyConnection } from '../sql/any-connection.js';
import type { DiskUsage } from './decide-capacity.js';

/** In bytes. */
export interface DatabaseSize {
  readonly total: number;
  /** The pages that deletes have emptied. New rows fill them first, and only a compaction releases them. */
  readonly free: number;
}

/** The leader's limits, in bytes. */
export interface MemoryUsage {
  /** The usable memory of a majority of the voters. */
  readonly memory: number;
  /** What one transaction may change now. */
  readonly largestTransaction: number;
  /**
   * Since the previous report: the size of the last large transaction, and the database's size after its last growth,
   * with the memory that this needs.
   */
  readonly judged: Record<'transaction' | 'database' | 'needed', number>;
}

const SIZES = `SELECT page_count * page_size, freelist_count * page_size
  FROM pragma_page_count, pragma_freelist_count, pragma_page_size`;

export async function readDatabaseSize(
  sql: Pick<SqlExecutor, 'run'> | AnyConnection,
  options?: SqlCallOptions,
): Promise<DatabaseSize> {
  const { rows } = await sql.run(SIZES, [], onLeader(options));
  const [total = 0, free = 0] = (rows[0] ?? []).map(Number);
  return { total, free };
}

/**
 * The size of the last write that the leader has rejected within an hour, if it would still not fit on its disk;
 * otherwise 0. Only the pinned engine reports it.
 */
export async function readRejectedBytes(
  sql: Pick<SqlExecutor, 'run'>,
  options?: SqlCallOptions,
): Promise<number> {
  const { rows } = await sql.run('PRAGMA microcluster_rejected_bytes', [], onLeader(options));
  return Number(rows[0]?.[0] ?? 0);
}

/** `undefined` unless the leader runs the pinned engine. */
export async function readDiskUsage(
  sql: Pick<SqlExecutor, 'run'>,
  options?: SqlCallOptions,
): Promise<DiskUsage | undefined> {
  const values = await readNumbers(sql, 'PRAGMA microcluster_disk_usage', options);
  if (values === undefined) return undefined;
  const [needed = 0, available = 0] = values;
  return { needed, available: available || Infinity };
}

/** `undefined` unless the leader runs the pinned engine, which judges each transaction by its pages. */
export async function readMemoryUsage(
  sql: Pick<SqlExecutor, 'run'>,
  options?: SqlCallOptions,
): Promise<MemoryUsage | undefined> {
  const values = await readNumbers(sql, 'PRAGMA microcluster_memory_usage', options);
  if (values === undefined) return undefined;
  const [memory = 0, largest = 0, transaction = 0, database = 0, needed = 0] = values;
  const judged = { transaction, database, needed };
  return { memory: memory || Infinity, largestTransaction: largest || Infinity, judged };
}

/** These figures are estimates for guards and diagnostics, which must not wait for a quorum. */
function onLeader(options: SqlCallOptions | undefined): SqlCallOptions {
  return { ...options, consistency: 'leader' };
}

async function readNumbers(
  sql: Pick<SqlExecutor, 'run'>,
  pragma: string,
  options: SqlCallOptions | undefined,
): Promise<number[] | undefined> {
  const value = (await sql.run(pragma, [], onLeader(options))).rows[0]?.[0];
  return typeof value === 'string' ? value.split(' ').map(Number) : undefined;
}
