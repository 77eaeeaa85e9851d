/** The statements that inspect and manage jobs. */
import { Injectable } from '@nestjs/common';
import { checkedNow, NOW, ServiceDatabase, type Parameter } from '../common/service-database.js';
import { FORGET_OLDEST, REMEMBER_DELETED } from './absent-jobs.js';
import { CANCELED } from './job-handler.js';
import {
  DETAIL_COLUMNS,
  INFO_COLUMNS,
  selection,
  toJobDetails,
  toJobInfo,
  type DetailRow,
  type InfoRow,
  type JobDetails,
  type JobInfo,
  type JobSelection,
  type JobState,
  type QueueSummary,
} from './job-info.js';
import { BATCH_SIZE, cancelAssignments, LAST_NUMBER, READY_STATE } from './job-schema.js';
import { isOrphaned } from './member-identities.js';
import { summarize, toGroups, type CountRow, type JobGroup } from './queue-summaries.js';
import { isJobOf, jobNameIn, storedNames } from './stored-names.js';

/** Skips a job whose unique key is taken, or whose member was removed. */
const RETRY = `UPDATE OR IGNORE cluster_jobs AS job
  SET number = ${LAST_NUMBER}, state = ${READY_STATE}, attempts = 0, run_at = ${NOW}, finished_at = NULL, kept_since = NULL,
      canceled = NULL
  WHERE NOT ${isOrphaned('job.name')}`;

/**
 * Selects the numbers of the first jobs of each group and priority, which the index yields without a scan or a sort.
 *
 * @param groups selects a state and a stored name for each group
 */
function firstOfEachPriority(groups: string, orderAndLimit: string): string {
  const jobs =
    'cluster_jobs INDEXED BY cluster_jobs_state WHERE state = level.state AND name = level.name';
  return `WITH RECURSIVE level (state, name, priority) AS (
      SELECT state, name, ${Number.MAX_SAFE_INTEGER} FROM (${groups})
      UNION ALL SELECT state, name, (SELECT max(priority) FROM ${jobs} AND priority < level.priority) FROM level WHERE priority IS NOT NULL)
    SELECT number FROM level CROSS JOIN cluster_jobs
      WHERE number IN (SELECT number FROM ${jobs} AND priority = level.priority ORDER BY number ${orderAndLimit})`;
}

@Injectable()
export class JobTable {
  constructor(private readonly database: ServiceDatabase) {}

  /** Resolves when the transactions that hold or await the write lock have ended. It changes and commits nothing. */
  async waitForWriters(): Promise<void> {
    await this.database.execute('DELETE FROM cluster_jobs WHERE 0');
  }

  async get(id: string): Promise<JobDetails | undefined> {
    const [row] = await this.database.query<DetailRow>(
      `SELECT ${DETAIL_COLUMNS} FROM cluster_jobs AS job WHERE id = ?`,
      [id],
    );
    return row && toJobDetails(row);
  }

  /** @returns the jobs among `ids` that have finished, and `undefined` for those that do not exist */
  async ended(ids: readonly string[]): Promise<Map<string, JobDetails | undefined>> {
    const rows = await this.database.query<DetailRow & { wanted: string }>(
      `SELECT wanted, ${DETAIL_COLUMNS} FROM (SELECT value AS wanted FROM json_each(?))
         LEFT JOIN cluster_jobs AS job ON id = wanted WHERE id IS NULL OR finished_at IS NOT NULL`,
      [JSON.stringify(ids)],
    );
    return new Map(
      rows.map(({ wanted, ...row }) => [wanted, row.id === wanted ? toJobDetails(row) : undefined]),
    );
  }

  /** The jobs that were added or retried last come first. */
  async list(name: string, state: JobState | undefined, limit: number): Promise<JobInfo[]> {
    const { states } = selection(state, false);
    const rows = await this.database.query<InfoRow>(
      `SELECT ${INFO_COLUMNS} FROM cluster_jobs AS job
         WHERE number IN (${firstOfEachPriority(storedNames('?2', '?1'), 'DESC LIMIT ?3')}) ORDER BY number DESC LIMIT ?3`,
      [name, JSON.stringify(states), limit],
    );
    return rows.map(toJobInfo);
  }

  /** @param known names to include even if they have no jobs */
  async summaries(known: readonly string[]): Promise<QueueSummary[]> {
    return summarize(await this.groups(), known);
  }

  /** One group for each stored name that has jobs, and for each paused name. */
  async groups(): Promise<JobGroup[]> {
    const oldest = firstOfEachPriority(
      'SELECT counted.state AS state, counted.name AS name',
      'LIMIT 100',
    );
    const [counts, paused] = await Promise.all([
      this.database.query<CountRow>(
        `SELECT name AS storedName, state, count, ${isOrphaned('counted.name')} AS isOrphaned,
             iif(state IN ('waiting', 'suspect'), ${NOW} - (SELECT min(run_at) FROM cluster_jobs WHERE number IN (${oldest})), 0) AS ageMs
           FROM (SELECT name, state, count(*) AS count FROM cluster_jobs GROUP BY state, name) AS counted`,
      ),
      this.database.query<{ name: string }>('SELECT name FROM cluster_paused_queues'),
    ]);
    return toGroups(
      counts,
      paused.map(({ name }) => name),
    );
  }

  /** How many of the failed jobs of each stored name were canceled. */
  async canceledCounts(): Promise<Map<string, number>> {
    const rows = await this.database.query<{ name: string; count: number }>(
      `SELECT name, count(*) AS count FROM cluster_jobs INDEXED BY cluster_jobs_canceled
         WHERE state = 'failed' AND canceled IS NOT NULL GROUP BY name`,
    );
    return new Map(rows.map(({ name, count }) => [name, count]));
  }

  async setPaused(name: string, isPaused: boolean): Promise<void> {
    await this.change(
      isPaused
        ? 'INSERT OR IGNORE INTO cluster_paused_queues (name) VALUES (?)'
        : 'DELETE FROM cluster_paused_queues WHERE name = ?',
      name,
    );
  }

  /** Fails an unfinished job, or marks it if it is active. @returns the job afterwards */
  async cancel(id: string): Promise<JobInfo | undefined> {
    const update = `UPDATE cluster_jobs AS job
      SET ${cancelAssignments('?2', checkedNow('?1'))}
      WHERE id = ?3 AND finished_at IS NULL`;
    const read = `SELECT ${INFO_COLUMNS} FROM cluster_jobs AS job WHERE id = ?`;
    const [row] = await this.database.once(() =>
      this.database.executeAndRead<InfoRow>(
        [update, [this.database.latest, CANCELED, id]],
        [read, [id]],
      ),
    );
    return row && toJobInfo(row);
  }

  async retry(id: string): Promise<boolean> {
    return (await this.change(`${RETRY} AND state = 'failed' AND id = ?`, id)) === 1;
  }

  /** Whether the job is bound to a member that was removed. */
  async isOrphaned(id: string): Promise<boolean> {
    const sql = `SELECT 1 FROM cluster_jobs AS job WHERE id = ? AND ${isOrphaned('job.name')}`;
    return (await this.database.query(sql, [id])).length > 0;
  }

  retryFailed(name: string): Promise<number> {
    return this.changeAll(name, selection('failed', true), (condition, ...parameters) =>
      this.change(`${RETRY} AND ${condition}`, ...parameters),
    );
  }

  async endDelay(id: string): Promise<boolean> {
    const sql = `UPDATE cluster_jobs SET state = ${READY_STATE}, run_at = ${NOW} WHERE id = ? AND state = 'delayed'`;
    return (await this.change(sql, id)) === 1;
  }

  async remove(id: string): Promise<boolean> {
    return (await this.delete(`id = ? AND state <> 'active'`, id)) === 1;
  }

  clear(name: string, jobs: JobSelection): Promise<number> {
    return this.changeAll(name, jobs, (...which) => this.delete(...which));
  }

  private async delete(condition: string, ...parameters: Parameter[]): Promise<number> {
    // Ignore the error, because a full database accepts only the delete. Any other error also fails the delete.
    const remembered = await this.change(`${REMEMBER_DELETED} ${condition}`, ...parameters).catch(
      () => 0,
    );
    if (remembered > 0) await this.change(FORGET_OLDEST);
    return this.change(`DELETE FROM cluster_jobs WHERE ${condition}`, ...parameters);
  }

  /** Changes the current jobs of one name and state in batches. It lists them first, so that it ends even if more arrive. */
  private async changeAll(
    name: string,
    { states, condition }: JobSelection,
    change: (condition: string, ...parameters: Parameter[]) => Promise<number>,
  ): Promise<number> {
    const which = [name, JSON.stringify(states)];
    const jobs = await this.database.query<{ number: number }>(
      `SELECT number FROM cluster_jobs WHERE ${isJobOf('?1')} AND state IN (SELECT value FROM json_each(?2)) AND ${condition}`,
      which,
    );
    let count = 0;
    for (let at = 0; at < jobs.length; at += BATCH_SIZE) {
      // The unary plus keeps SQLite from scanning the index on the state.
      count += await change(
        `${jobNameIn('name')} = ? AND +state IN (SELECT value FROM json_each(?)) AND ${condition} AND number IN (SELECT value FROM json_each(?))`,
        ...which,
        JSON.stringify(jobs.slice(at, at + BATCH_SIZE).map(({ number }) => number)),
      );
    }
    return count;
  }

  /** @returns the number of changed rows */
  private async change(sql: string, ...parameters: Parameter[]): Promise<number> {
    const { affected } = await this.database.once(() => this.database.execute(sql, parameters));
    return affected;
  }
}
