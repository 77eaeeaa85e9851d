/** A private copy of a database, in a directory that the caller deletes. */
import path from 'node:path';
import { SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { listRaftFiles, snapshotsOf } from '@microcluster/dqlite/internal';
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { readDatabaseSize } from '../../engine/database-size.js';
import { openStandaloneNode, type StandaloneNode } from '../../engine/standalone-node.js';
import type { ContentsRecord } from '../../copy/contents.js';
import { removeSchemaGuard } from '../apply/schema-guard.js';
import { writeContents } from '../../copy/write-contents.js';
import { inBulkTransaction } from '../../sql/bulk-transaction.js';
import { withinLimits, type ClusterLimits } from './cluster-limits.js';

/** The address of the copy's node. Nothing listens on it. */
const ADDRESS = '127.0.0.1:1';
/** After a transaction of this size, the pinned engine always takes a snapshot (`snapshot-policy.c`). */
const SNAPSHOT_BYTES = 48 * 2 ** 20;
const SNAPSHOT_TIMEOUT_MS = 60_000;
const POLL_MS = 20;

/**
 * Runs `work` on a new database with the contents of `records`.
 *
 * @param directory an empty directory
 * @param name the engine for the copy, which should be the one that the real migrations will run on
 * @param limits those of the running cluster, which then apply to the commits of `work`
 */
export async function withCopy<T>(
  directory: string,
  name: SqlEngine['name'],
  records: AsyncIterable<ContentsRecord>,
  signal: AbortSignal,
  work: (copy: SqlEngine) => Promise<T>,
  limits?: ClusterLimits,
): Promise<T> {
  const copy = await openEmpty(directory, name, signal);
  // Kill the node on abort. Otherwise it would not stop until its current statement had finished.
  addAbortHandler(signal, copy.abandon);
  try {
    await inBulkTransaction(copy.sql, signal, async (connection, callOptions) => {
      await writeContents(connection, records, () => true, callOptions);
      await removeSchemaGuard(connection, callOptions);
    });
    if (name === 'dqlite') await awaitSnapshot(copy.sql, directory, signal);
    // This process has grown while it has copied the rows, which leaves less memory for the node.
    await copy.limitMemory?.(signal);
    return await work(limits === undefined ? copy.sql : await withinLimits(copy, limits, signal));
  } finally {
    removeAbortHandler(signal, copy.abandon);
    copy.abandon();
    await copy.close();
  }
}

async function openEmpty(
  directory: string,
  name: SqlEngine['name'],
  signal: AbortSignal,
): Promise<StandaloneNode> {
  if (name === 'dqlite') return openStandaloneNode(directory, ADDRESS, signal, true);
  const sql = new SqliteEngine({ file: path.join(directory, 'copy.db') });
  await sql.open();
  return { sql, close: () => sql.close(), abandon: () => undefined };
}

/**
 * The log holds the rows a second time until the node has taken a snapshot. Resolves after the timeout too, because
 * the migrations may still fit.
 */
async function awaitSnapshot(
  sql: SqlEngine,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  const { total } = await readDatabaseSize(sql, { signal });
  if (total < SNAPSHOT_BYTES) return;
  const timeout = timeLimit(SNAPSHOT_TIMEOUT_MS);
  while (!timeout.aborted && snapshotsOf(await listRaftFiles(directory)).length === 0)
    await sleep(POLL_MS, { signal });
}
