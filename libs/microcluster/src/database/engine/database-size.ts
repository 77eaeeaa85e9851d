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

const SIZES = `SELECT page_count * page_size, freelist_count * page_size
  FROM pragma_page_count, pragma_freelist_count, pragma_page_size`;

export async function readDatabaseSize(
  sql: Pick<SqlExecutor, 'run'> | AnyConnection,
  options?: SqlCallOptions,
): Promise<DatabaseSize> {
  const { rows } = await sql.run(SIZES, [], options);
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
  const { rows } = await sql.run('PRAGMA microcluster_rejected_bytes', [], options);
  return Number(rows[0]?.[0] ?? 0);
}

/** `undefined` unless the leader runs the pinned engine of version 0.4 or later. */
export async function readDiskUsage(
  sql: Pick<SqlExecutor, 'run'>,
  options?: SqlCallOptions,
): Promise<DiskUsage | undefined> {
  const { rows } = await sql.run('PRAGMA microcluster_disk_usage', [], options);
  const value = rows[0]?.[0];
  if (typeof value !== 'string') return undefined;
  const [needed = 0, available = 0] = value.split(' ').map(Number);
  return { needed, available: available === 0 ? Infinity : available };
}
