/** Remembers the jobs that were stopped and then deleted, so that a restore does not run them. */
import type { SchemaUpdate } from '@microcluster/nest';

/** A restore keeps this table. A row counts only while `cluster_jobs` lacks its job. */
export const DELETED_JOBS = 'cluster_deleted_jobs';
const MAX_ROWS = 100_000;

export const createDeletedJobs: SchemaUpdate = async (sql) => {
  await sql.execute(
    `CREATE TABLE ${DELETED_JOBS} (number INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE)`,
  );
};

/** Needs a last condition. A job that has ended by itself is left out, because a restore reverts its work. */
export const REMEMBER_JOBS = `INSERT OR IGNORE INTO ${DELETED_JOBS} (id) SELECT id FROM cluster_jobs
  WHERE (finished_at IS NULL OR canceled IS NOT NULL) AND`;

export const FORGET_OLDEST = `DELETE FROM ${DELETED_JOBS}
  WHERE number <= (SELECT max(number) FROM ${DELETED_JOBS}) - ${MAX_ROWS}`;
