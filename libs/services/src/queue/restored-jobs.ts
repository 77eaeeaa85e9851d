/** Keeps the attempts that jobs have used since a backup. A restore would otherwise repeat a job with `attempts: 1`. */
import type { SqlExecutor } from '@microcluster/nest';
import { NOW } from '../common/service-database.js';

const KNOWN = 'temp.cluster_jobs_before_restore';

/** @param isExempt a condition for the row `job` */
export async function countRestoredAttempts(
  sql: SqlExecutor,
  isExempt: string,
): Promise<() => Promise<void>> {
  await sql.execute(`CREATE TABLE ${KNOWN} (id TEXT PRIMARY KEY, attempts INTEGER) WITHOUT ROWID`);
  // Only a claim stores the backoff. Unlike the count of attempts, it outlasts `retry()`.
  await sql.execute(
    `INSERT INTO ${KNOWN} SELECT id, max(attempts, backoff_ms IS NOT NULL) FROM cluster_jobs`,
  );
  return async () => {
    // A job that the cluster does not know has left the history, or belongs to another cluster.
    const used = `coalesce((SELECT attempts FROM ${KNOWN} WHERE id = job.id), run_at <= ${NOW})`;
    await sql.execute(`UPDATE cluster_jobs AS job SET attempts = ${used}
      WHERE finished_at IS NULL AND state <> 'active' AND attempts < ${used} AND (${isExempt}) IS NOT true`);
    await sql.execute(`DROP TABLE ${KNOWN}`);
  };
}
