/** The statements of a producer. The jobs of a call are one write, so a failover can neither repeat it nor apply a part of it. */
import { Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { checkedNow, ServiceDatabase, type Statement } from '../common/service-database.js';
import { currentTraceparent } from '../common/traces.js';
import { IS_RECONCILER_JOB, jsonRows, nextKey, READY_STATE } from './job-schema.js';
import { MemberIdentities } from './member-identities.js';
import type { JobSettings } from './queue-options.js';
import { storedNameOf } from './stored-names.js';

export interface NewJob extends JobSettings {
  readonly id: string;
  readonly name: string;
  readonly data: string | null;
}

const COLUMNS =
  'id, name, priority, max_attempts, has_own_attempts, concurrency_key, data, created_at, run_at, delayed_at, state, traceparent';

const NOW = checkedNow('?1');

const INSERT_ONE = `INSERT INTO cluster_jobs (${COLUMNS})
  VALUES (?2, ?3, ?4, ?5, ?5 IS NOT NULL, ?6, ?7, ${NOW}, ${NOW} + ?8, ${NOW}, ?9, ?10)`;

const NEXT_KEY = nextKey('added.name', 'added.uniqueKey');
/** The job that has the unique key, and the job that waits for it. */
const HOLDER = `SELECT id FROM cluster_jobs WHERE name = added.name AND unique_key = added.uniqueKey AND finished_at IS NULL`;
const SUCCESSOR = `SELECT id FROM cluster_jobs WHERE next_key = ${NEXT_KEY}`;

/** A job takes the place of the holder or of the successor. A unique index detects if that place is occupied. */
const UPSERT = `WITH placed AS MATERIALIZED (
    SELECT id, name, priority, attempts, concurrencyKey, data, delayMs, uniqueKey,
        iif(EXISTS (${SUCCESSOR}) OR EXISTS (${HOLDER} AND state = 'active' AND (added.onDuplicate <> 'ignore' OR canceled)),
          ${NEXT_KEY}, NULL) AS nextKey
      FROM ${jsonRows('?2', 'id', 'name', 'priority', 'attempts', 'concurrencyKey', 'data', 'delayMs', 'uniqueKey', 'onDuplicate')} AS added)
  INSERT INTO cluster_jobs AS job (${COLUMNS}, unique_key, next_key)
    SELECT id, name, priority, attempts, attempts IS NOT NULL, concurrencyKey, data, ${NOW}, ${NOW} + delayMs, ${NOW},
        CASE WHEN nextKey IS NOT NULL THEN 'successor' WHEN delayMs > 0 THEN 'delayed' ELSE 'waiting' END, ?4,
        iif(nextKey IS NULL, uniqueKey, NULL), nextKey
      FROM placed WHERE true
  ON CONFLICT DO UPDATE
    SET data = excluded.data, priority = excluded.priority, max_attempts = excluded.max_attempts,
        has_own_attempts = excluded.has_own_attempts, concurrency_key = excluded.concurrency_key, run_at = excluded.run_at,
        delayed_at = excluded.delayed_at, fallback_at = NULL,
        state = iif(excluded.state = 'waiting', ${READY_STATE}, excluded.state),
        attempts = iif(${IS_RECONCILER_JOB}, attempts, 0), error = iif(${IS_RECONCILER_JOB}, error, NULL),
        stack = NULL, progress = NULL, traceparent = excluded.traceparent
    WHERE excluded.id IN (SELECT value FROM json_each(?3))`;

const DUPLICATES = `SELECT added.id AS id, coalesce((${SUCCESSOR}), (${HOLDER})) AS other
  FROM ${jsonRows('?', 'id', 'name', 'uniqueKey')} AS added
  WHERE NOT EXISTS (SELECT 1 FROM cluster_jobs WHERE id = added.id)`;

/** The statement that adds `jobs`. Its sender must then announce them. @param now `ServiceDatabase.latest` */
export function upsertOf(
  jobs: readonly NewJob[],
  now: number | null,
  traceparent: string | null = null,
): Statement {
  const replacing = jobs.filter(({ onDuplicate }) => onDuplicate === 'replace');
  return [
    UPSERT,
    [now, JSON.stringify(jobs), JSON.stringify(replacing.map(({ id }) => id)), traceparent],
  ];
}

@Injectable()
export class JobInserts {
  constructor(
    private readonly database: ServiceDatabase,
    private readonly identities: MemberIdentities,
  ) {}

  /**
   * @returns for the id of each job that was not inserted, the id of the job that has its unique key
   * @throws ServiceError `INVALID_ARGUMENT` if a job's member is unknown or a witness
   */
  async insert(
    added: readonly NewJob[],
    manager?: EntityManager,
  ): Promise<ReadonlyMap<string, string>> {
    const members = [...new Set(added.flatMap(({ member }) => member ?? []))];
    const jobs = members.length === 0 ? added : await this.bind(added, members, manager);
    return this.database.once(async () => {
      const [first] = jobs;
      if (jobs.length > 1 || first?.uniqueKey !== undefined) return this.upsert(jobs, manager);
      if (first !== undefined) await this.insertOne(first, manager);
      return new Map();
    });
  }

  /** Gives the jobs their stored names. If a member is removed before the insert, its jobs fail like its earlier ones. */
  private async bind(
    jobs: readonly NewJob[],
    members: readonly string[],
    manager?: EntityManager,
  ): Promise<NewJob[]> {
    const identities = await this.identities.resolve(members, manager);
    return jobs.map(({ name, member, ...job }) => ({
      ...job,
      name: storedNameOf(name, member && identities.get(member)),
    }));
  }

  /** The usual case needs neither JSON nor a read, which would take longer than the insert. */
  private async insertOne(job: NewJob, manager?: EntityManager): Promise<void> {
    const { id, name, priority, attempts = null, concurrencyKey = null, data, delayMs } = job;
    const state = delayMs > 0 ? 'delayed' : 'waiting';
    await this.database.execute(
      INSERT_ONE,
      [
        this.database.latest,
        id,
        name,
        priority,
        attempts,
        concurrencyKey,
        data,
        delayMs,
        state,
        currentTraceparent(),
      ],
      manager,
    );
  }

  private async upsert(
    jobs: readonly NewJob[],
    manager?: EntityManager,
  ): Promise<Map<string, string>> {
    const keyed = jobs.filter(({ uniqueKey }) => uniqueKey !== undefined);
    const rows = await this.database.executeAndRead<{ id: string; other: string }>(
      upsertOf(jobs, this.database.latest, currentTraceparent()),
      [DUPLICATES, [JSON.stringify(keyed, ['id', 'name', 'uniqueKey'])]],
      manager,
    );
    return new Map(rows.map(({ id, other }) => [id, other]));
  }
}
