/**
 * Carries over a restore what must not be reverted: pauses, cancellations, deletions, and the attempts that jobs have used. A restore
 * would otherwise repeat a job with `attempts: 1`.
 */
import type { SqlExecutor } from '@microcluster/nest';
import { NOW } from '../common/service-database.js';
import { DELETED_JOBS, FORGET_OLDEST } from './deleted-jobs.js';
import { CANCELED } from './job-handler.js';
import { cancelAssignments, IS_RECONCILER_JOB, jsonRows } from './job-schema.js';
import { isOrphaned } from './member-identities.js';
import { jobNameIn } from './stored-names.js';

type Reader = Pick<SqlExecutor, 'query'>;

const KNOWN = 'temp.cluster_jobs_before_restore';
const PAUSED = 'temp.cluster_pauses_before_restore';
/** How many of the backup's jobs one statement of the preview compares with the cluster's. */
const PAGE_SIZE = 1_000;

/**
 * The attempts that the backup's row `job` has used according to the table `jobs`. A job that the cluster does not know has
 * left the history, or belongs to another cluster, so it may have run once if it is due.
 */
function usedAttempts(jobs: string): string {
  return `coalesce((SELECT attempts FROM ${jobs} WHERE id = job.id), job.run_at <= ${NOW})`;
}

export async function beforeRestore(sql: SqlExecutor): Promise<() => Promise<void>> {
  await sql.execute(
    `CREATE TABLE ${KNOWN} (id TEXT PRIMARY KEY, attempts INTEGER, canceled INTEGER) WITHOUT ROWID`,
  );
  await sql.execute(`INSERT INTO ${KNOWN} SELECT id, attempts, canceled FROM cluster_jobs`);
  await sql.execute(`DELETE FROM ${DELETED_JOBS} WHERE id IN (SELECT id FROM ${KNOWN})`);
  await sql.execute(`CREATE TABLE ${PAUSED} AS SELECT name FROM cluster_paused_queues`);
  return async () => {
    const used = usedAttempts(KNOWN);
    await sql.execute(`UPDATE cluster_jobs AS job SET attempts = ${used}
      WHERE finished_at IS NULL AND attempts < ${used} AND (${IS_RECONCILER_JOB}) IS NOT true`);
    await sql.execute(
      `UPDATE cluster_jobs AS job SET ${cancelAssignments('?', NOW)}
        WHERE finished_at IS NULL AND id IN (SELECT id FROM ${KNOWN} WHERE canceled UNION SELECT id FROM ${DELETED_JOBS})`,
      [CANCELED],
    );
    // A later restore can bring back a canceled job that this backup lacks.
    await sql.execute(
      `INSERT INTO ${DELETED_JOBS} (id) SELECT id FROM ${KNOWN} WHERE canceled AND id NOT IN (SELECT id FROM cluster_jobs)`,
    );
    await sql.execute(FORGET_OLDEST);
    await sql.execute(`INSERT OR IGNORE INTO cluster_paused_queues SELECT name FROM ${PAUSED}`);
    for (const table of [KNOWN, PAUSED]) await sql.execute(`DROP TABLE ${table}`);
  };
}

/** Counts the jobs in `?1` that will run. `?2` lists the backup's pauses. Reconcilers run after every restore anyway. */
const COUNT_RUNNABLE = `SELECT count(*) AS jobs, total(${jobNameIn('job.name')} IN (
    SELECT name FROM cluster_paused_queues UNION SELECT value FROM json_each(?2))) AS paused
  FROM ${jsonRows('?1', 'id', 'name', 'attempts', 'max_attempts', 'run_at')} AS job
    LEFT JOIN cluster_jobs AS known ON known.id = job.id
  WHERE known.canceled IS NULL AND (known.id IS NOT NULL OR job.id NOT IN (SELECT id FROM ${DELETED_JOBS}))
    AND NOT ${isOrphaned('job.name')} AND (${IS_RECONCILER_JOB}) IS NOT true
    AND (max(job.attempts, ${usedAttempts('cluster_jobs')}) >= coalesce(job.max_attempts, known.max_attempts)) IS NOT true`;

export async function restoreNotices(backup: Reader, cluster: Reader): Promise<string[]> {
  const columns = await backup.query(`SELECT name FROM pragma_table_info('cluster_jobs')`);
  if (columns.length === 0) return [];
  // Version 0.1 cannot cancel jobs.
  const isWanted = columns.some(({ name }) => name === 'canceled') ? 'canceled IS NULL' : 'true';
  const pauses = await backup.query('SELECT name FROM cluster_paused_queues');
  const pausedNames = JSON.stringify(pauses.map(({ name }) => name));
  let [jobs, paused] = [0, 0];
  for (let last = 0; ;) {
    const page = await backup.query(
      `SELECT number, id, name, attempts, max_attempts, run_at FROM cluster_jobs
        WHERE number > ? AND finished_at IS NULL AND ${isWanted} ORDER BY number LIMIT ${PAGE_SIZE}`,
      [last],
    );
    if (page.length === 0) break;
    last = Number(page.at(-1)?.['number']);
    const [counts] = await cluster.query(COUNT_RUNNABLE, [JSON.stringify(page), pausedNames]);
    jobs += Number(counts?.['jobs']);
    paused += Number(counts?.['paused']);
  }
  return [
    ...describe(jobs - paused, 'after the restore'),
    ...describe(paused, `when ${paused === 1 ? 'its' : 'their'} paused queue is resumed`),
  ];
}

function describe(count: number, when: string): string[] {
  if (count === 0) return [];
  return [`${count} ${count === 1 ? 'job' : 'jobs'} in the backup will run ${when}.`];
}
