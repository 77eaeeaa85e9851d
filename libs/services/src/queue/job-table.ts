/** The queue's tables, and the statements of producers and operators. `job-claims.ts` has those of workers. */
import type { SchemaUpdate } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { NOW, ServiceDatabase } from '../common/service-database.js';
import { parseData } from './job-data.js';

/** `delayed` includes a job that waits for a retry. */
export type JobState = 'delayed' | 'waiting' | 'active' | 'completed' | 'failed';

export interface JobInfo {
  readonly id: string;
  readonly name: string;
  readonly state: JobState;
  readonly priority: number;
  /** How often the job has been started. */
  readonly attempts: number;
  readonly uniqueKey: string | null;
  /** The member of the current or last attempt. */
  readonly member: string | null;
  /** Why the last attempt failed. */
  readonly error: string | null;
  readonly createdAt: Date;
  /** When the job became ready for an attempt, or will. */
  readonly runAt: Date;
  readonly finishedAt: Date | null;
}

/** The number of stored jobs of one name in each state. */
export interface QueueSummary extends Readonly<Record<JobState, number>> {
  readonly name: string;
  readonly paused: boolean;
  /** How long the oldest waiting job has been ready, in milliseconds. */
  readonly longestWaitMs: number;
}

export interface NewJob {
  readonly id: string;
  readonly name: string;
  readonly data: string | null;
  readonly delayMs: number;
  readonly priority: number;
  readonly uniqueKey: string | null;
  readonly maxAttempts: number | null;
}

export const createJobs: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE cluster_jobs (
  number       INTEGER PRIMARY KEY,
  id           TEXT    NOT NULL UNIQUE,
  name         TEXT    NOT NULL,
  state        TEXT    NOT NULL,
  priority     INTEGER NOT NULL,
  attempts     INTEGER NOT NULL DEFAULT 0,
  max_attempts INTEGER,
  unique_key   TEXT,
  lease        INTEGER,
  member       TEXT,
  error        TEXT,
  created_at   INTEGER NOT NULL,
  run_at       INTEGER NOT NULL,
  finished_at  INTEGER,
  data         TEXT
)`);
  await sql.execute('CREATE INDEX cluster_jobs_state ON cluster_jobs (state, name, priority DESC)');
  await sql.execute(
    `CREATE INDEX cluster_jobs_delayed ON cluster_jobs (run_at) WHERE state = 'delayed'`,
  );
  await sql.execute(`CREATE UNIQUE INDEX cluster_jobs_unique_key ON cluster_jobs (name, unique_key)
  WHERE unique_key IS NOT NULL AND finished_at IS NULL`);
  await sql.execute('CREATE TABLE cluster_paused_queues (name TEXT PRIMARY KEY NOT NULL)');
};

const COLUMNS = `id, name, state, priority, attempts, unique_key AS uniqueKey, member, error,
  created_at AS createdAt, run_at AS runAt, finished_at AS finishedAt`;

type JobRow = Omit<JobInfo, 'createdAt' | 'runAt' | 'finishedAt'> & {
  readonly createdAt: number;
  readonly runAt: number;
  readonly finishedAt: number | null;
};

@Injectable()
export class JobTable {
  constructor(private readonly database: ServiceDatabase) {}

  /** @returns false if the id or the unique key is taken */
  async insert(job: NewJob, manager?: EntityManager): Promise<boolean> {
    const { id, name, data, delayMs, priority, uniqueKey, maxAttempts } = job;
    const { affected } = await this.database.execute(
      `INSERT OR IGNORE INTO cluster_jobs (id, name, state, priority, max_attempts, unique_key, created_at, run_at, data)
         VALUES (?, ?, ?, ?, ?, ?, ${NOW}, ${NOW} + ?, ?)`,
      [
        id,
        name,
        delayMs > 0 ? 'delayed' : 'waiting',
        priority,
        maxAttempts,
        uniqueKey,
        delayMs,
        data,
      ],
      manager,
    );
    return affected === 1;
  }

  /** The id of the job that kept `job` from being inserted. That is `job` itself if an earlier attempt has committed. */
  async conflictingId(
    { id, name, uniqueKey }: NewJob,
    manager?: EntityManager,
  ): Promise<string | undefined> {
    const [row] = await this.database.query<{ id: string }>(
      `SELECT id FROM cluster_jobs WHERE id = ?
         UNION ALL SELECT id FROM cluster_jobs WHERE name = ? AND unique_key = ? AND finished_at IS NULL`,
      [id, name, uniqueKey],
      manager,
    );
    return row?.id;
  }

  /** Resolves when the transactions that hold or await the write lock have ended. It changes and commits nothing. */
  async waitForWriters(): Promise<void> {
    await this.database.execute('DELETE FROM cluster_jobs WHERE 0');
  }

  async get(id: string): Promise<(JobInfo & { readonly data: unknown }) | undefined> {
    const [row] = await this.database.query<JobRow & { data: string | null }>(
      `SELECT ${COLUMNS}, data FROM cluster_jobs WHERE id = ?`,
      [id],
    );
    return row && { ...toJobInfo(row), data: parseData(row.data) };
  }

  /** The newest jobs first. */
  async list(name: string, state: JobState | undefined, limit: number): Promise<JobInfo[]> {
    const states =
      state === undefined ? ['delayed', 'waiting', 'active', 'completed', 'failed'] : [state];
    const rows = await this.database.query<JobRow>(
      `SELECT ${COLUMNS} FROM cluster_jobs WHERE state IN (SELECT value FROM json_each(?)) AND name = ?
         ORDER BY number DESC LIMIT ?`,
      [JSON.stringify(states), name, limit],
    );
    return rows.map(toJobInfo);
  }

  /** @param known names to include even if they have no jobs */
  async summaries(known: readonly string[]): Promise<QueueSummary[]> {
    const [counts, paused] = await Promise.all([
      this.database.query<{ name: string; state: JobState; count: number; ageMs: number }>(
        `SELECT name, state, count(*) AS count, ${NOW} - min(run_at) AS ageMs FROM cluster_jobs GROUP BY state, name`,
      ),
      this.database.query<{ name: string }>('SELECT name FROM cluster_paused_queues'),
    ]);
    const names = new Set([...known, ...[...counts, ...paused].map(({ name }) => name)]);
    return [...names].toSorted().map((name) => {
      const rowOf = (state: JobState) =>
        counts.find((row) => row.name === name && row.state === state);
      return {
        name,
        paused: paused.some((row) => row.name === name),
        delayed: rowOf('delayed')?.count ?? 0,
        waiting: rowOf('waiting')?.count ?? 0,
        active: rowOf('active')?.count ?? 0,
        completed: rowOf('completed')?.count ?? 0,
        failed: rowOf('failed')?.count ?? 0,
        longestWaitMs: Math.max(0, rowOf('waiting')?.ageMs ?? 0),
      };
    });
  }

  async setPaused(name: string, isPaused: boolean): Promise<void> {
    await this.database.execute(
      isPaused
        ? 'INSERT OR IGNORE INTO cluster_paused_queues (name) VALUES (?)'
        : 'DELETE FROM cluster_paused_queues WHERE name = ?',
      [name],
    );
  }

  /** Makes failed jobs wait again, except those whose unique key is taken. @returns their number */
  async retry(column: 'id' | 'name', value: string): Promise<number> {
    const { affected } = await this.database.execute(
      `UPDATE OR IGNORE cluster_jobs SET state = 'waiting', attempts = 0, run_at = ${NOW}, finished_at = NULL
         WHERE state = 'failed' AND ${column} = ?`,
      [value],
    );
    return affected;
  }

  async endDelay(id: string): Promise<boolean> {
    const { affected } = await this.database.execute(
      `UPDATE cluster_jobs SET state = 'waiting', run_at = ${NOW} WHERE id = ? AND state = 'delayed'`,
      [id],
    );
    return affected === 1;
  }

  /** Removes jobs that are not running. @returns their number */
  async remove(
    which: { readonly id: string } | { readonly name: string; readonly state: JobState },
  ): Promise<number> {
    const [condition, ...parameters] =
      'id' in which ? ['id = ?', which.id] : ['state = ? AND name = ?', which.state, which.name];
    const { affected } = await this.database.execute(
      `DELETE FROM cluster_jobs WHERE ${condition} AND state <> 'active'`,
      parameters,
    );
    return affected;
  }
}

function toJobInfo({ createdAt, runAt, finishedAt, ...row }: JobRow): JobInfo {
  return {
    ...row,
    createdAt: new Date(createdAt),
    runAt: new Date(runAt),
    finishedAt: finishedAt === null ? null : new Date(finishedAt),
  };
}
