/**
 * Carries over a restore what must not be reverted: pauses, cancellations, deletions, and the attempts that jobs have used. A restore
 * would otherwise repeat a job with `attempts: 1`.
 */
import type { SqlExecutor } from '@microcluster/nest';
import { NOW } from '../common/service-database.js';
import { ABSENT_JOBS, DELETED, fateOf, FORGET_OLDEST } from './absent-jobs.js';
import { CANCELED } from './job-handler.js';
import { cancelAssignments, IS_RECONCILER_JOB, jsonRows } from './job-schema.js';
import { isOrphaned } from './member-identities.js';
import { jobNameIn } from './stored-names.js';

type Reader = Pick<SqlExecutor, 'query'>;

const KNOWN = 'temp.cluster_jobs_before_restore';
const PAUSED = 'temp.cluster_pauses_before_restore';
/** How many of the backup's jobs one statement of the preview compares with the cluster's. */
const PAGE_SIZE = 1_000;

/** A job that the cluster does not know has left the history, or belongs to another cluster, so it may have run once if it is due. */
const UNKNOWN_ATTEMPTS = `job.run_at <= ${NOW}`;

export async function beforeRestore(sql: SqlExecutor): Promise<() => Promise<void>> {
  await sql.execute(`CREATE TABLE ${KNOWN} (id TEXT UNIQUE, attempts INTEGER, fate TEXT)`);
  await sql.execute(
    `INSERT INTO ${KNOWN} SELECT id, attempts, fate FROM ${ABSENT_JOBS} ORDER BY number`,
  );
  await sql.execute(
    `INSERT OR REPLACE INTO ${KNOWN} SELECT id, attempts, ${fateOf('job')} FROM cluster_jobs AS job`,
  );
  await sql.execute(`CREATE TABLE ${PAUSED} AS SELECT name FROM cluster_paused_queues`);
  return async () => {
    const used = `coalesce((SELECT attempts FROM ${KNOWN} WHERE id = job.id), ${UNKNOWN_ATTEMPTS})`;
    await sql.execute(`UPDATE cluster_jobs AS job SET attempts = ${used}
      WHERE finished_at IS NULL AND attempts < ${used} AND (${IS_RECONCILER_JOB}) IS NOT true`);
    for (const [fate, error] of Object.entries({ canceled: CANCELED, deleted: DELETED })) {
      await sql.execute(
        `UPDATE cluster_jobs AS job SET ${cancelAssignments('?1', NOW)}
          WHERE finished_at IS NULL AND id IN (SELECT id FROM ${KNOWN} WHERE fate = ?2)`,
        [error, fate],
      );
    }
    // The deletion may be the mistake that the restore repairs, and only failed jobs can be retried all at once.
    await sql.execute(
      `UPDATE cluster_jobs SET canceled = NULL WHERE canceled IS NOT NULL AND state = 'failed' AND error = ?`,
      [DELETED],
    );
    await sql.execute(`DELETE FROM ${ABSENT_JOBS}`);
    await sql.execute(`INSERT INTO ${ABSENT_JOBS} (id, attempts, fate) SELECT id, attempts, fate FROM ${KNOWN}
      WHERE fate IS NOT NULL AND id NOT IN (SELECT id FROM cluster_jobs) ORDER BY rowid`);
    await sql.execute(FORGET_OLDEST);
    await sql.execute(`INSERT OR IGNORE INTO cluster_paused_queues SELECT name FROM ${PAUSED}`);
    for (const table of [KNOWN, PAUSED]) await sql.execute(`DROP TABLE ${table}`);
  };
}

/**
 * Counts the jobs in `?1` that will run, and those that were deleted. `?2` lists the backup's pauses. Reconcilers run after
 * every restore anyway.
 */
const COUNT_JOBS = `SELECT total(runs) AS jobs, total(runs AND paused) AS paused, total(fate = 'deleted') AS deleted FROM (
  SELECT fate, paused, coalesce(fate, 'unfinished') = 'unfinished' AND is_spent IS NOT true AS runs FROM (
    SELECT iif(known.id IS NULL, absent.fate, ${fateOf('known')}) AS fate,
      ${jobNameIn('job.name')} IN (SELECT name FROM cluster_paused_queues UNION SELECT value FROM json_each(?2)) AS paused,
      max(job.attempts, coalesce(known.attempts, absent.attempts, ${UNKNOWN_ATTEMPTS})) >= coalesce(job.max_attempts, known.max_attempts) AS is_spent
    FROM ${jsonRows('?1', 'id', 'name', 'attempts', 'max_attempts', 'run_at')} AS job
      LEFT JOIN cluster_jobs AS known ON known.id = job.id LEFT JOIN ${ABSENT_JOBS} AS absent ON absent.id = job.id
    WHERE NOT ${isOrphaned('job.name')} AND (${IS_RECONCILER_JOB}) IS NOT true))`;

export async function restoreNotices(backup: Reader, cluster: Reader): Promise<string[]> {
  const columns = await backup.query(`SELECT name FROM pragma_table_info('cluster_jobs')`);
  if (columns.length === 0) return [];
  // Version 0.1 cannot cancel jobs.
  const isWanted = columns.some(({ name }) => name === 'canceled') ? 'canceled IS NULL' : 'true';
  const pauses = await backup.query('SELECT name FROM cluster_paused_queues');
  const pausedNames = JSON.stringify(pauses.map(({ name }) => name));
  let [jobs, paused, deleted] = [0, 0, 0];
  for (let last = 0; ;) {
    const page = await backup.query(
      `SELECT number, id, name, attempts, max_attempts, run_at FROM cluster_jobs
        WHERE number > ? AND finished_at IS NULL AND ${isWanted} ORDER BY number LIMIT ${PAGE_SIZE}`,
      [last],
    );
    if (page.length === 0) break;
    last = Number(page.at(-1)?.['number']);
    const [counts] = await cluster.query(COUNT_JOBS, [JSON.stringify(page), pausedNames]);
    jobs += Number(counts?.['jobs']);
    paused += Number(counts?.['paused']);
    deleted += Number(counts?.['deleted']);
  }
  return [
    ...describe(jobs - paused, 'after the restore'),
    ...describe(paused, `when ${paused === 1 ? 'its' : 'their'} paused queue is resumed`),
    ...describe(
      deleted,
      `only if you retry ${deleted === 1 ? 'it, because it was' : 'them, because they were'} deleted since`,
    ),
  ];
}

function describe(count: number, when: string): string[] {
  if (count === 0) return [];
  return [`${count} ${count === 1 ? 'job' : 'jobs'} in the backup will run ${when}.`];
}
