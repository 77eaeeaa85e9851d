/** The queue's tables and their migrations. See DESIGN.md. */
import { expand, type FeatureOptions, type SchemaUpdate } from '@microcluster/nest';
import { createAbsentJobs, ABSENT_JOBS } from './absent-jobs.js';
import { KEPT_SINCE } from './job-schema.js';
import { createIdentities, IDENTITIES } from './member-identities.js';
import { beforeRestore, restoreNotices } from './restored-jobs.js';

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
    beforeRestore,
    restoreNotices,
  },
  // What a restore keeps. An identity is valid only in the cluster that has created it, so an import may not copy one either.
  {
    name: 'queue-members',
    migrations: [createIdentities, expand(createAbsentJobs)],
    restore: 'keep',
    excludeFromBackup: [IDENTITIES, ABSENT_JOBS],
    async afterImport(sql, tables) {
      if (tables.includes(IDENTITIES)) await sql.execute(`DELETE FROM ${IDENTITIES}`);
    },
  },
];
