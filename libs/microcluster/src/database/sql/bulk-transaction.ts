/** A write transaction for loading whole tables in any order. */
import type { SqlConnection, SqlEngine } from '@microcluster/dqlite';
import type { CallOptions } from './any-connection.js';

/** How long a statement that reads, writes or commits whole tables may take, in milliseconds. */
export const BULK_STATEMENT_TIMEOUT_MS = 60 * 60_000;

/**
 * Runs `work` in one transaction in which foreign keys are not enforced, so `work` must check them. The transaction is
 * committed if `work` resolves, and rolled back otherwise.
 */
export async function inBulkTransaction<T>(
  engine: SqlEngine,
  signal: AbortSignal,
  work: (connection: SqlConnection, callOptions: CallOptions) => Promise<T>,
): Promise<T> {
  const callOptions = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  const connection = await engine.acquire({ signal });
  try {
    // Has no effect within a transaction.
    await connection.run('PRAGMA foreign_keys = OFF', [], callOptions);
    await connection.begin('immediate', callOptions);
    const result = await work(connection, callOptions);
    await connection.commit(callOptions);
    return result;
  } catch (error) {
    await connection.rollback().catch(() => undefined);
    throw error;
  } finally {
    await connection.release(new Error('Foreign keys are not enforced on this connection'));
  }
}
