/**
 * The statements that start and end attempts. Each is atomic and safe to repeat. None needs a transaction or returns rows
 * from a write, so that they can share a group commit.
 */
import { Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { checkedNow, NOW, ServiceDatabase, type Statement } from '../common/service-database.js';
import { FIRST_TOKEN_OF_EPOCH } from '../leases/lease-table.js';
import { firstBlockedJobs, IS_KEY_BUSY, IS_STARTABLE, runningCount } from './concurrency-limits.js';
import {
  BACKGROUND_PRIORITY,
  DEFAULT_ATTEMPTS,
  inStartOrder,
  IS_RECONCILER_JOB,
  jsonRows,
  LAST_NUMBER,
  nextFinishOrder,
  READY_STATE,
  UNLIMITED_ATTEMPTS,
} from './job-schema.js';
import { isOrphaned } from './member-identities.js';
import type { HandlerSettings } from './queue-options.js';
import { jobNameIn } from './stored-names.js';

/** The row of an active job. `id`, `number`, `lease` and `attempt` together identify the attempt. */
export interface ActiveJob {
  /** Its place in the queue, which each retry changes. */
  readonly number: number;
  readonly id: string;
  readonly name: string;
  readonly lease: number;
  readonly attempt: number;
  readonly maxAttempts: number;
  /** How many attempts in a row have ended in a crash. */
  readonly suspect: number | null;
  readonly canceled: 1 | null;
}

export interface ClaimedJob extends ActiveJob {
  readonly data: string | null;
  readonly concurrencyKey: string | null;
  /** Whether `add()` had the option `attempts`. An older release does not store this. */
  readonly hasOwnAttempts: 0 | 1 | null;
  /** The span that has added the job. */
  readonly traceparent: string | null;
}

export interface AbandonedJob extends ActiveJob {
  readonly member: string;
  /** The handler's options, which the recovering member may not have. An older release does not store them. */
  readonly backoffMs: number | null;
  readonly maxBackoffMs: number | null;
  /** Whether the job is bound to a member that was removed. */
  readonly isOrphaned: 0 | 1;
}

/** How an attempt has ended. `result`, `resultError` and `progress` are JSON. */
export interface Outcome {
  readonly kind: 'completed' | 'retried' | 'failed' | 'canceled';
  readonly result?: string | null;
  readonly resultError?: string;
  readonly progress?: string | null;
  readonly error?: string;
  readonly stack?: string | undefined;
  readonly retryInMs?: number;
  readonly isCrash?: true;
}

/** The outcome of a job that has neither a result nor progress. */
export const COMPLETED: Outcome = { kind: 'completed' };

export interface EndedAttempt {
  readonly job: ActiveJob;
  readonly outcome: Outcome;
}

/** Up to `count` jobs of one name, or the suspect with the given number. */
export interface Claim {
  readonly handler: HandlerSettings;
  readonly count: number;
  readonly suspect?: number;
  /** The stored name of the jobs that are bound to this member, if the claim includes those. */
  readonly boundName?: string | undefined;
}

/** A restore keeps the leases but replaces the jobs, so it invalidates every earlier claim. */
const IS_OF_EPOCH = `job.lease >= ${FIRST_TOKEN_OF_EPOCH}`;
const LIVE_LEASES = `SELECT token FROM cluster_leases WHERE token >= ${FIRST_TOKEN_OF_EPOCH}`;
export const IS_ABANDONED = `state = 'active' AND (lease < ${FIRST_TOKEN_OF_EPOCH} OR lease NOT IN (SELECT token FROM cluster_leases))`;

const ACTIVE_COLUMNS = `number, id, ${jobNameIn('name')} AS name, lease, attempts AS attempt, max_attempts AS maxAttempts, suspect, canceled`;
const ATTEMPT_KEYS = ['number', 'id', 'lease', 'attempt'];
const IS_SAME_ATTEMPT =
  'job.number = it.number AND job.id = it.id AND job.lease = it.lease AND job.attempts = it.attempt';

/** One in this many claims for a reconciler ignores the priority, so that frequent changes cannot starve other rows. */
const OLDEST_FIRST_INTERVAL = 4;

/** The parameters are the name, the count, the cluster's limit, the lease, and the values to store. */
function claimOf(candidates: string): string {
  return `UPDATE cluster_jobs
    SET state = 'active', lease = ?4, member = ?5, attempts = attempts + 1, max_attempts = coalesce(max_attempts, ?6),
        backoff_ms = ?7, max_backoff_ms = ?8, progress = NULL
    WHERE number IN (${candidates} LIMIT iif(?3 IS NULL, ?2, max(0, min(?2, ?3 - ${runningCount('?1')}))))
      AND EXISTS (${LIVE_LEASES} AND token = ?4)
      AND NOT EXISTS (SELECT 1 FROM cluster_paused_queues WHERE name = ?1)`;
}

/** The first waiting jobs. `+ 0` keeps SQLite from compiling the statement again for each value of the limit. */
function firstWaiting(stored: string, condition?: string): string {
  return `SELECT number FROM (SELECT number FROM ${inStartOrder('waiting', stored, condition)} LIMIT ?2 + 0)`;
}

function firstJobs(stored: string): string {
  return `${firstWaiting(stored)} UNION ALL SELECT number FROM (${firstBlockedJobs(stored)})`;
}

function startable(...numbers: string[]): string {
  return `cluster_jobs AS job WHERE number IN (${numbers.join(' UNION ALL ')}) AND ${IS_STARTABLE}`;
}

const START_ORDER = 'ORDER BY priority DESC, number';
const CLAIM = claimOf(`SELECT number FROM ${startable(firstJobs('?1'))} ${START_ORDER}`);
const CLAIM_OLDEST = claimOf(
  `SELECT number FROM ${startable(firstJobs('?1'), firstWaiting('?1', `priority = ${BACKGROUND_PRIORITY}`))} ORDER BY number`,
);
/** Both stored names can have a startable job with the same concurrency key. Only the first of those may start. */
const CLAIM_WITH_BOUND = claimOf(`SELECT number FROM (
    SELECT number, priority, row_number() OVER (PARTITION BY coalesce(concurrency_key, number) ${START_ORDER}) AS place
      FROM ${startable(firstJobs('?1'), firstJobs('?9'))})
  WHERE place = 1 ${START_ORDER}`);
const CLAIM_SUSPECT = claimOf(
  `SELECT number FROM ${inStartOrder('suspect', '?9', `number = ?10 AND NOT ${IS_KEY_BUSY}`)}`,
);

const CLAIMED = `SELECT ${ACTIVE_COLUMNS}, data, concurrency_key AS concurrencyKey, has_own_attempts AS hasOwnAttempts, traceparent
  FROM cluster_jobs AS job
  WHERE state = 'active' AND lease = ? AND ${IS_OF_EPOCH} AND id NOT IN (SELECT value FROM json_each(?))
  ORDER BY priority DESC, number`;

/** After a crash, a job keeps its place and its priority, because it is probably not the cause. */
const HAS_THROWN = `kind = 'retried' AND isCrash IS NULL`;

/**
 * A retry follows the jobs that are already waiting. A canceled job accepts no other outcome: it stays active, and its
 * worker finds it again. An attempt from before a restore can end only as canceled or as interrupted.
 */
const END = `UPDATE cluster_jobs AS job
  SET state = CASE kind WHEN 'completed' THEN kind WHEN 'retried' THEN 'delayed' ELSE 'failed' END,
      number = iif(${HAS_THROWN}, ${LAST_NUMBER} + position, job.number),
      priority = iif(${HAS_THROWN} AND ${IS_RECONCILER_JOB}, ${BACKGROUND_PRIORITY}, priority),
      attempts = iif(kind = 'failed', min(attempts, max_attempts), attempts),
      finished_at = iif(kind = 'retried', NULL, ${checkedNow('?1')}), run_at = coalesce(${checkedNow('?1')} + retryInMs, run_at),
      delayed_at = ${checkedNow('?1')}, fallback_at = NULL,
      finish_order = ${nextFinishOrder(`iif(kind = 'completed', kind, 'failed')`)},
      suspect = iif(isCrash, coalesce(suspect, 0) + 1, NULL),
      data = iif(kind = 'completed', NULL, data), lease = NULL, error = it.error, stack = it.stack,
      result = it.result, result_error = resultError, progress = coalesce(it.progress, job.progress)
  FROM ${jsonRows('?2', ...ATTEMPT_KEYS, 'kind', 'retryInMs', 'isCrash', 'error', 'stack', 'result', 'resultError', 'progress')} AS it
  WHERE ${IS_SAME_ATTEMPT} AND iif(kind = 'canceled', canceled, canceled IS NULL AND (isCrash OR ${IS_OF_EPOCH}))`;

/** Like {@link END} for {@link COMPLETED} jobs of one lease, at a fraction of the cost. */
const COMPLETE = `UPDATE cluster_jobs AS job
  SET state = 'completed', finished_at = ${NOW}, finish_order = ${nextFinishOrder(`'completed'`)},
      data = NULL, lease = NULL, error = NULL, stack = NULL
  WHERE id IN (SELECT value FROM json_each(?)) AND lease = ? AND canceled IS NULL AND ${IS_OF_EPOCH}`;

@Injectable()
export class JobClaims {
  /** How many of this member's claims have got jobs, by name. */
  private readonly counts = new Map<string, number>();

  constructor(private readonly database: ServiceDatabase) {}

  /** Counts the attempt now, so that a job which crashes its member does not run forever. @returns how many it claimed */
  async claim(
    { handler, count, suspect, boundName }: Claim,
    lease: number,
    member: string,
  ): Promise<number> {
    const {
      name,
      attempts = DEFAULT_ATTEMPTS,
      clusterConcurrency = null,
      backoffMs,
      maxBackoffMs,
    } = handler;
    const values = [
      name,
      count,
      clusterConcurrency,
      lease,
      member,
      attempts,
      backoffMs,
      maxBackoffMs,
    ];
    const number = (this.counts.get(name) ?? 0) + 1;
    const isOldestFirst = attempts === UNLIMITED_ATTEMPTS && number % OLDEST_FIRST_INTERVAL === 0;
    let statement: Statement = [isOldestFirst ? CLAIM_OLDEST : CLAIM, values];
    if (suspect !== undefined) statement = [CLAIM_SUSPECT, [...values, boundName ?? name, suspect]];
    else if (boundName !== undefined) statement = [CLAIM_WITH_BOUND, [...values, boundName]];
    const { affected } = await this.database.execute(...statement);
    if (affected > 0) this.counts.set(name, number);
    return affected;
  }

  /** The jobs that are active under `lease`, other than `known`. A stale read would start a finished job again. */
  claimed(lease: number, known: readonly string[]): Promise<ClaimedJob[]> {
    return this.database.linearizable(() =>
      this.database.query(CLAIMED, [lease, JSON.stringify(known)]),
    );
  }

  /** The jobs of one lease that has ended, or is older than the last restore. */
  abandoned(): Promise<AbandonedJob[]> {
    return this.database.query(
      `SELECT ${ACTIVE_COLUMNS}, member, backoff_ms AS backoffMs, max_backoff_ms AS maxBackoffMs,
           ${isOrphaned('job.name')} AS isOrphaned FROM cluster_jobs AS job
         WHERE state = 'active' AND lease = (SELECT lease FROM cluster_jobs WHERE ${IS_ABANDONED})`,
    );
  }

  /** @returns `undefined` if the attempt is no longer the job's current one */
  async current(
    { number, id, lease, attempt }: ActiveJob,
    manager?: EntityManager,
  ): Promise<ActiveJob | undefined> {
    const [row] = await this.database.query<ActiveJob>(
      `SELECT ${ACTIVE_COLUMNS} FROM cluster_jobs AS job WHERE number = ? AND id = ? AND lease = ? AND attempts = ? AND ${IS_OF_EPOCH}`,
      [number, id, lease, attempt],
      manager,
    );
    return row;
  }

  /** Skips the attempts that are no longer current. @returns the number of the others */
  async end(attempts: readonly EndedAttempt[]): Promise<number> {
    const token = attempts[0]?.job.lease ?? null;
    if (attempts.every(({ job, outcome }) => outcome === COMPLETED && job.lease === token)) {
      const ids = JSON.stringify(attempts.map(({ job }) => job.id));
      return (await this.database.execute(COMPLETE, [ids, token])).affected;
    }
    const rows = attempts.map(({ job, outcome }) => ({ ...keyOf(job), ...outcome }));
    const { affected } = await this.database.execute(END, [
      this.database.latest,
      JSON.stringify(rows),
    ]);
    return affected;
  }

  async storeProgress(
    attempts: readonly { readonly job: ActiveJob; readonly progress: string | null }[],
  ): Promise<void> {
    const rows = attempts.map(({ job, progress }) => ({ ...keyOf(job), progress }));
    await this.database.execute(
      `UPDATE cluster_jobs AS job SET progress = it.progress
         FROM ${jsonRows('?', ...ATTEMPT_KEYS, 'progress')} AS it WHERE ${IS_SAME_ATTEMPT} AND ${IS_OF_EPOCH}`,
      [JSON.stringify(rows)],
    );
  }

  /**
   * Makes the jobs of a lease wait again. Canceled jobs stay, and end with the lease.
   *
   * @param cause a shutdown gives the attempt back, so end the attempts that count first
   */
  async handBack(lease: number, cause: 'shutdown' | 'restore'): Promise<void> {
    await this.database.execute(
      `UPDATE cluster_jobs SET state = ${READY_STATE}, lease = NULL, attempts = attempts - ?
         WHERE state = 'active' AND lease = ? AND canceled IS NULL`,
      [cause === 'shutdown' ? 1 : 0, lease],
    );
  }
}

function keyOf({ number, id, lease, attempt }: ActiveJob): object {
  return { number, id, lease, attempt };
}
