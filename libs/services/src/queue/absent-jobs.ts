/** Remembers what became of the jobs that have left `cluster_jobs` unfinished, because a restore can bring them back. */
import type { SchemaUpdate } from '@microcluster/nest';

/** A restore keeps this table. A row counts only while `cluster_jobs` lacks its job. */
export const ABSENT_JOBS = 'cluster_absent_jobs';
const MAX_ROWS = 100_000;
/** The error of a deleted job that a restore has brought back. */
export const DELETED = 'The job was deleted after the backup';

export const createAbsentJobs: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE ${ABSENT_JOBS} (
  number   INTEGER PRIMARY KEY,
  id       TEXT    NOT NULL UNIQUE,
  attempts INTEGER NOT NULL,
  fate     TEXT    NOT NULL
)`);
};

/**
 * `canceled` or `deleted` for a row that a restore must not run, and `unfinished` for one that is still to run. NULL if
 * the job has ended by itself, because a restore reverts its work.
 */
export function fateOf(row: string, unfinished = 'unfinished'): string {
  return `CASE WHEN ${row}.canceled IS NOT NULL THEN 'canceled' WHEN ${row}.finished_at IS NULL THEN '${unfinished}'
    WHEN ${row}.state = 'failed' AND ${row}.error = '${DELETED}' THEN 'deleted' END`;
}

/** Precedes the deletion of jobs, and needs its condition. */
export const REMEMBER_DELETED = `INSERT OR REPLACE INTO ${ABSENT_JOBS} (id, attempts, fate)
  SELECT id, attempts, ${fateOf('job', 'deleted')} AS fate FROM cluster_jobs AS job WHERE fate IS NOT NULL AND`;

export const FORGET_OLDEST = `DELETE FROM ${ABSENT_JOBS}
  WHERE number <= (SELECT max(number) FROM ${ABSENT_JOBS}) - ${MAX_ROWS}`;
