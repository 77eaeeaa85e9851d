/**
 * Counts an attempt for each job that a backup lists as not yet started, but that may have run since. A restore would
 * otherwise repeat a job with `attempts: 1`.
 */
import type { SqlExecutor } from '@microcluster/nest';
import { NOW } from '../common/service-database.js';

const KNOWN = 'temp.cluster_jobs_before_restore';

/** @param isExempt a condition for the row `job` */
export async function countRestoredAttempts(
  sql: SqlExecutor,
  isExempt: string,
): Promise<() => Promise<void>> {
  await sql.execute(`CREATE TABLE ${KNOWN} (id TEXT PRIMARY KEY, has_started) WITHOUT ROWID`);
  // Only a claim stores the backoff. Unlike the count of attempts, it outlasts `retry()`.
  await sql.execute(
    `INSERT INTO ${KNOWN} SELECT id, attempts > 0 OR backoff_ms IS NOT NULL FROM cluster_jobs`,
  );
  return async () => {
    // A job that the cluster does not know has left the history, or belongs to another cluster.
    await sql.execute(`UPDATE cluster_jobs AS job SET attempts = 1
      WHERE finished_at IS NULL AND attempts = 0 AND (${isExempt}) IS NOT true
        AND coalesce((SELECT has_started FROM ${KNOWN} WHERE id = job.id), run_at <= ${NOW})`);
    await sql.execute(`DROP TABLE ${KNOWN}`);
  };
}
