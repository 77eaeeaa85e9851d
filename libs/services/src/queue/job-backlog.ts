/** Reads what a worker has to do. */
import { Injectable } from '@nestjs/common';
import { checkedNow, ServiceDatabase } from '../common/service-database.js';
import { FIRST_TOKEN_OF_EPOCH } from '../leases/lease-table.js';
import { firstBlockedJobs, IS_KEY_BUSY, IS_STARTABLE, runningCount } from './concurrency-limits.js';
import { IS_ABANDONED } from './job-claims.js';
import { inStartOrder } from './job-schema.js';
import { DELAYED_JOBS, DUE_SUCCESSORS, FUTURE_DELAYS } from './job-transitions.js';

type Flag = 0 | 1;

/** A name that has jobs to start, and is not paused. */
export interface ReadyQueue {
  readonly name: string;
  /** The numbers of its first waiting job, and of its oldest blocked job that can start. */
  readonly waiting: number | null;
  readonly blocked: number | null;
  /** How many waiting and blocked jobs could start now, as far as the read has counted. */
  readonly startable: number;
  /** How many handlers of the name run in the cluster. */
  readonly running: number;
  /** The concurrency key that keeps the first waiting job from starting. */
  readonly blockingKey: string | null;
  /** Its first suspect whose key is free. `running` counts the handlers of the name in the cluster. */
  readonly suspect: {
    readonly number: number;
    readonly crashes: number;
    readonly isLastAttempt: Flag;
    readonly running: number;
  } | null;
}

export interface Backlog {
  readonly ready: readonly ReadyQueue[];
  /** The highest number of any job. */
  readonly newest: number;
  /** The time until the next delay ends. Zero or negative if one has ended. */
  readonly nextDelayMs: number | null;
  /** The ids of the active jobs that were canceled. */
  readonly canceled: readonly string[];
  /** A lease with a lower token is older than the last restore. */
  readonly firstToken: number;
  readonly hasAbandoned: Flag;
  readonly hasSuspects: Flag;
  readonly hasDueSuccessors: Flag;
  readonly hasWaiters: Flag;
  readonly hasFutureDelays: Flag;
}

const NOW = checkedNow('?1');

/** The names in `?2`. If `?3` asks for counts, also all others that have jobs. It skips from name to name in the index. */
const NAMES = `WITH RECURSIVE found (state, name) AS (
    SELECT column1, '' FROM (VALUES ('waiting'), ('blocked'), ('suspect')) WHERE ?3 > 0 UNION ALL
    SELECT state, (SELECT min(name) FROM cluster_jobs INDEXED BY cluster_jobs_state WHERE state = found.state AND name > found.name)
      FROM found WHERE name IS NOT NULL)
  SELECT value FROM json_each(?2) UNION SELECT name FROM found WHERE name > ''`;

const HAS_BLOCKED = `EXISTS (SELECT 1 FROM cluster_jobs WHERE state = 'blocked' AND name = value)`;
const STARTABLE_BLOCKED = `cluster_jobs AS job WHERE number IN (${firstBlockedJobs('value')}) AND ${IS_STARTABLE}`;

const READY = `SELECT json_group_array(json_object(
    'name', value,
    'waiting', (SELECT number FROM ${inStartOrder('waiting', 'value')}),
    'blocked', iif(${HAS_BLOCKED}, (SELECT min(number) FROM ${STARTABLE_BLOCKED}), NULL),
    'startable', (SELECT total(can_start) FROM (SELECT ${IS_STARTABLE} AS can_start FROM ${inStartOrder('waiting', 'value')} LIMIT ?3 + 0))
      + iif(?3 > 0 AND ${HAS_BLOCKED}, (SELECT count(*) FROM ${STARTABLE_BLOCKED}), 0),
    'running', ${runningCount('value')},
    'blockingKey', (SELECT iif(${IS_STARTABLE}, NULL, concurrency_key) FROM ${inStartOrder('waiting', 'value')}),
    'suspect', json((
      SELECT json_object('number', number, 'crashes', suspect,
          'isLastAttempt', attempts + 1 >= coalesce(max_attempts, 1), 'running', ${runningCount('value')})
        FROM ${inStartOrder('suspect', 'value', `NOT ${IS_KEY_BUSY}`)}))))
  FROM (${NAMES})
  WHERE value NOT IN (SELECT name FROM cluster_paused_queues)
    AND EXISTS (SELECT 1 FROM cluster_jobs WHERE state IN ('waiting', 'blocked', 'suspect') AND name = value)`;

/** The driver scans the column list of a long query on every call, so the outer list is short. */
const BACKLOG = `SELECT json FROM (SELECT json_object(
  'ready', json((${READY})),
  'newest', (SELECT coalesce(max(number), 0) FROM cluster_jobs),
  'nextDelayMs', (SELECT min(run_at) FROM ${DELAYED_JOBS}) - ${NOW},
  'canceled', json((SELECT json_group_array(id) FROM cluster_jobs INDEXED BY cluster_jobs_canceled
    WHERE state = 'active' AND canceled IS NOT NULL)),
  'firstToken', ${FIRST_TOKEN_OF_EPOCH},
  'hasAbandoned', EXISTS (SELECT 1 FROM cluster_jobs WHERE ${IS_ABANDONED}),
  'hasSuspects', EXISTS (SELECT 1 FROM cluster_jobs WHERE state = 'suspect'),
  'hasDueSuccessors', EXISTS (${DUE_SUCCESSORS}),
  'hasFutureDelays', EXISTS (SELECT 1 FROM ${FUTURE_DELAYS}),
  'hasWaiters', EXISTS (SELECT 1 FROM cluster_job_waiters)) AS json)`;

@Injectable()
export class JobBacklog {
  constructor(private readonly database: ServiceDatabase) {}

  /**
   * @param names the names that this member has handlers for
   * @param maxCount how many waiting jobs of a name to count. Unless it is 0, the result includes all other names.
   */
  async read(names: readonly string[], maxCount = 0): Promise<Backlog> {
    const [row] = await this.database.query<{ json: string }>(BACKLOG, [
      this.database.earliest,
      JSON.stringify(names),
      maxCount,
    ]);
    return JSON.parse(row?.json ?? '');
  }
}
