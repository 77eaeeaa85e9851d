/** The queue's migrations, and the SQL expressions that several statements share. See DESIGN.md. */
import { expand, type FeatureOptions, type SchemaUpdate } from '@microcluster/nest';
import { IDENTITIES_FEATURE } from './member-identities.js';
import { countRestoredAttempts } from './restored-jobs.js';
import { isBound, jobNameIn, storedNames } from './stored-names.js';

const createJobs: SchemaUpdate = async (sql) => {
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

const addLongOperations: SchemaUpdate = async (sql) => {
  for (const column of [
    'concurrency_key TEXT',
    'next_key TEXT',
    'backoff_ms INTEGER',
    'max_backoff_ms INTEGER',
    'suspect INTEGER',
    'canceled INTEGER',
    'finish_order INTEGER',
    'progress TEXT',
    'stack TEXT',
    'result_error TEXT',
    'result TEXT',
  ]) {
    await sql.execute(`ALTER TABLE cluster_jobs ADD COLUMN ${column}`);
  }
  for (const index of [
    'INDEX cluster_jobs_history ON cluster_jobs (state, name, finish_order, finished_at) WHERE finished_at IS NOT NULL',
    'INDEX cluster_jobs_canceled ON cluster_jobs (state, name) WHERE canceled IS NOT NULL',
    'INDEX cluster_jobs_key ON cluster_jobs (state, concurrency_key, name, priority DESC) WHERE concurrency_key IS NOT NULL',
    'UNIQUE INDEX cluster_jobs_next_key ON cluster_jobs (next_key) WHERE next_key IS NOT NULL',
  ]) {
    await sql.execute(`CREATE ${index}`);
  }
  await sql.execute(`CREATE TABLE cluster_job_waiters (
  job        TEXT    NOT NULL,
  member     TEXT    NOT NULL,
  expires_at INTEGER NOT NULL,
  PRIMARY KEY (job, member)
) WITHOUT ROWID`);
};

const addDelayStart: SchemaUpdate = async (sql) => {
  await sql.execute('ALTER TABLE cluster_jobs ADD COLUMN delayed_at INTEGER');
  await sql.execute('ALTER TABLE cluster_jobs ADD COLUMN fallback_at INTEGER');
  await sql.execute(
    `CREATE INDEX cluster_jobs_delayed_at ON cluster_jobs (delayed_at) WHERE state = 'delayed'`,
  );
};

const addTraceparent: SchemaUpdate = async (sql) => {
  await sql.execute('ALTER TABLE cluster_jobs ADD COLUMN traceparent TEXT');
};

/** When the 30 days of a failed job have begun. Statements must use the same text as the index. */
export const KEPT_SINCE = 'coalesce(kept_since, finished_at)';

const addLimits: SchemaUpdate = async (sql) => {
  await sql.execute('ALTER TABLE cluster_jobs ADD COLUMN has_own_attempts INTEGER');
  await sql.execute('ALTER TABLE cluster_jobs ADD COLUMN kept_since INTEGER');
  await sql.execute(
    `CREATE INDEX cluster_jobs_failed ON cluster_jobs (${KEPT_SINCE}) WHERE state = 'failed'`,
  );
};

/**
 * Jobs are restored, because they were committed together with the application's rows.
 *
 * A second migration of `queue` would make upgraded members wait for every member of version 0.1, whereas a new
 * feature does not. Features migrate in the order of their names, so append further migrations to `queue-operations`.
 */
export const QUEUE_FEATURES: readonly FeatureOptions[] = [
  { name: 'queue', migrations: [createJobs] },
  {
    name: 'queue-operations',
    migrations: [
      expand(addLongOperations),
      expand(addDelayStart),
      expand(addTraceparent),
      expand(addLimits),
    ],
    excludeFromBackup: ['cluster_job_waiters'],
    exemptUpdates: ['cluster_jobs'],
    exemptFromMemoryLimit: ['cluster_job_waiters'],
    beforeRestore: (sql) => countRestoredAttempts(sql, IS_RECONCILER_JOB),
  },
  IDENTITIES_FEATURE,
];

/** The most jobs that one statement moves between states, so that it holds the write lock only briefly. */
export const BATCH_SIZE = 1_000;

/** The state of a job that becomes ready for an attempt. */
export const READY_STATE = `iif(suspect IS NULL, 'waiting', 'suspect')`;

/**
 * The number with which the row `job` follows all other jobs. The subquery is correlated, so that SQLite evaluates it
 * again for each row of an `UPDATE` without `FROM`.
 */
export const LAST_NUMBER = `(SELECT max(number) + 1 FROM cluster_jobs WHERE number >= job.number)`;

/** The attempts of a job if neither `add()` nor its handler has the option. */
export const DEFAULT_ATTEMPTS = 5;
/** The attempts of a reconciler's job, which is retried until it succeeds. */
export const UNLIMITED_ATTEMPTS = Number.MAX_SAFE_INTEGER;
/** Whether the row `job` belongs to a reconciler. See "Reconcilers' jobs" in DESIGN.md. */
export const IS_RECONCILER_JOB = `job.max_attempts = ${UNLIMITED_ATTEMPTS}`;
/** The priority of a reconciler's job whose row has not changed since its last attempt. */
export const BACKGROUND_PRIORITY = -1;

/**
 * The next `finish_order` for the row `job`. By `finished_at`, a clock that goes back would make new jobs the oldest.
 * The bound jobs of one name share a history, whatever their members.
 */
export function nextFinishOrder(state: string): string {
  const next = (stored: string): string =>
    `(SELECT coalesce(max(finish_order), 0) + 1 FROM cluster_jobs INDEXED BY cluster_jobs_history
      WHERE state = ${state} AND name = ${stored} AND finished_at IS NOT NULL AND finish_order > 0)`;
  const peers = storedNames(`json_array(${state})`, jobNameIn('job.name'));
  return `iif(${isBound('job.name')}, (SELECT max(${next('peer.name')}) FROM (${peers}) AS peer), ${next('job.name')})`;
}

/** The value of `next_key`. It includes the name, because the unique index of an `expand` covers only new columns. */
export function nextKey(name: string, uniqueKey: string): string {
  return `(${name} || char(31) || ${uniqueKey})`;
}

/** The unique key of the row `job`, even if it still waits for that key. */
export const UNIQUE_KEY = `coalesce(job.unique_key, substr(job.next_key, length(job.name) + 2))`;

/** The job that has the unique key for which the row `job` waits. */
export const HOLDER = `cluster_jobs WHERE name = job.name AND unique_key = ${UNIQUE_KEY} AND finished_at IS NULL`;

/** A subquery for a parameter that holds a JSON array of objects, with their `position`. A missing property is NULL. */
export function jsonRows(parameter: string, ...properties: string[]): string {
  const columns = properties.map((name) => `json_extract(value, '$.${name}') AS ${name}`);
  return `(SELECT key AS position, ${columns.join(', ')} FROM json_each(${parameter}))`;
}

/** The jobs of one state and name, as `job`, in the order in which they start. */
export function inStartOrder(state: string, name: string, condition = 'true'): string {
  return `cluster_jobs AS job INDEXED BY cluster_jobs_state
    WHERE state = '${state}' AND name = ${name} AND ${condition} ORDER BY priority DESC, number`;
}
