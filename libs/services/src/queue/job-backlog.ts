/** Reads what there is to do, and moves jobs between the states in which they wait. */
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { POLL_INTERVAL_MS } from '../common/background-loop.js';
import { checkedNow, CLOCK_TOLERANCE_MS, ServiceDatabase } from '../common/service-database.js';
import { FIRST_TOKEN_OF_EPOCH } from '../leases/lease-table.js';
import { firstBlockedJobs, IS_KEY_BUSY, IS_STARTABLE, runningCount } from './concurrency-limits.js';
import { IS_ABANDONED } from './job-claims.js';
import { BATCH_SIZE, inStartOrder, READY_STATE, UNIQUE_KEY } from './job-schema.js';

type Flag = 0 | 1;

/** A name that has jobs to start, and is not paused. */
export interface ReadyQueue {
  readonly name: string;
  /** The numbers of its first waiting job, and of its oldest blocked job that can start. */
  readonly waiting: number | null;
  readonly blocked: number | null;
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
const DELAYED_JOBS = `cluster_jobs INDEXED BY cluster_jobs_delayed WHERE state = 'delayed'`;
/** The jobs whose delay has begun in the future, because the clock was ahead then or is behind now. */
const FUTURE_DELAYS = `cluster_jobs INDEXED BY cluster_jobs_delayed_at
  WHERE state = 'delayed' AND delayed_at > ${NOW} + ${CLOCK_TOLERANCE_MS}`;
const DUE_SUCCESSORS = `SELECT number FROM cluster_jobs AS job WHERE state = 'successor'
  AND NOT EXISTS (SELECT 1 FROM cluster_jobs WHERE name = job.name AND unique_key = ${UNIQUE_KEY} AND finished_at IS NULL)`;

const READY = `SELECT json_group_array(json_object(
    'name', value,
    'waiting', (SELECT number FROM ${inStartOrder('waiting', 'value')}),
    'blocked', iif(EXISTS (SELECT 1 FROM cluster_jobs WHERE state = 'blocked' AND name = value),
      (SELECT min(number) FROM cluster_jobs AS job WHERE number IN (${firstBlockedJobs('value')}) AND ${IS_STARTABLE}), NULL),
    'blockingKey', (SELECT iif(${IS_STARTABLE}, NULL, concurrency_key) FROM ${inStartOrder('waiting', 'value')}),
    'suspect', json((
      SELECT json_object('number', number, 'crashes', suspect,
          'isLastAttempt', attempts + 1 >= coalesce(max_attempts, 1), 'running', ${runningCount('value')})
        FROM ${inStartOrder('suspect', 'value', `NOT ${IS_KEY_BUSY}`)}))))
  FROM json_each(?2)
  WHERE value NOT IN (SELECT name FROM cluster_paused_queues)
    AND EXISTS (SELECT 1 FROM cluster_jobs WHERE state IN ('waiting', 'blocked', 'suspect') AND name = value)`;

/** The driver scans the column list of a long query on every call, so the outer list is short. */
const BACKLOG = `SELECT json FROM (SELECT json_object(
  'ready', json((${READY})),
  'nextDelayMs', (SELECT min(run_at) FROM ${DELAYED_JOBS}) - ${NOW},
  'canceled', json((SELECT json_group_array(id) FROM cluster_jobs INDEXED BY cluster_jobs_canceled
    WHERE state = 'active' AND canceled IS NOT NULL)),
  'firstToken', ${FIRST_TOKEN_OF_EPOCH},
  'hasAbandoned', EXISTS (SELECT 1 FROM cluster_jobs WHERE ${IS_ABANDONED}),
  'hasSuspects', EXISTS (SELECT 1 FROM cluster_jobs WHERE state = 'suspect'),
  'hasDueSuccessors', EXISTS (${DUE_SUCCESSORS}),
  'hasFutureDelays', EXISTS (SELECT 1 FROM ${FUTURE_DELAYS}),
  'hasWaiters', EXISTS (SELECT 1 FROM cluster_job_waiters)) AS json)`;

const END_DELAYS = `UPDATE cluster_jobs SET state = ${READY_STATE}
  WHERE number IN (SELECT number FROM ${DELAYED_JOBS} AND run_at <= ${NOW} ORDER BY run_at LIMIT ${BATCH_SIZE})`;

/** Counts each future delay again from now, and ends it at that time. `run_at` stays, in case it is the right one. */
const FALLBACK = `${NOW} + run_at - delayed_at`;
const END_FUTURE_DELAYS = `UPDATE cluster_jobs
  SET state = iif(fallback_at <= ${NOW}, ${READY_STATE}, state), fallback_at = ${FALLBACK}
  WHERE number IN (SELECT number FROM ${FUTURE_DELAYS}
    AND (fallback_at IS NULL OR fallback_at <= ${NOW} OR fallback_at > ${FALLBACK}) LIMIT ${BATCH_SIZE})`;

const PROMOTE_SUCCESSORS = `UPDATE cluster_jobs AS job
  SET state = iif(run_at > created_at AND run_at > ${NOW}, 'delayed', 'waiting'), run_at = max(run_at, ${NOW}),
      unique_key = ${UNIQUE_KEY}, next_key = NULL
  WHERE number IN (${DUE_SUCCESSORS} LIMIT ${BATCH_SIZE})`;

const BLOCK = `UPDATE cluster_jobs AS job SET state = 'blocked'
  WHERE number IN (SELECT number FROM ${inStartOrder('waiting', '?')} LIMIT ${BATCH_SIZE})
    AND (concurrency_key = ? OR ${IS_KEY_BUSY})`;

@Injectable()
export class JobBacklog {
  private futureDelaysCheckedAt = -Infinity;

  constructor(private readonly database: ServiceDatabase) {}

  /** @param names the names that this member has handlers for */
  async read(names: readonly string[]): Promise<Backlog> {
    const [row] = await this.database.query<{ json: string }>(BACKLOG, [
      this.database.earliest,
      JSON.stringify(names),
    ]);
    return JSON.parse(row?.json ?? '');
  }

  /** Moves one batch of each kind that is due. @returns the writes, or none if nothing is due */
  advance({ nextDelayMs, hasDueSuccessors, hasFutureDelays, ready }: Backlog): Promise<unknown>[] {
    const writes: Promise<unknown>[] = [];
    const now = [this.database.earliest];
    if (nextDelayMs !== null && nextDelayMs <= 0)
      writes.push(this.database.execute(END_DELAYS, now));
    if (hasDueSuccessors) writes.push(this.database.execute(PROMOTE_SUCCESSORS, now));
    if (hasFutureDelays && performance.now() - this.futureDelaysCheckedAt >= POLL_INTERVAL_MS / 2)
      writes.push(this.endFutureDelays());
    for (const { name, blockingKey } of ready) {
      if (blockingKey !== null) writes.push(this.database.execute(BLOCK, [name, blockingKey]));
    }
    return writes;
  }

  /** The statement reads all such jobs, so it runs about once per poll instead of in every step. */
  private async endFutureDelays(): Promise<void> {
    const { affected } = await this.database.execute(END_FUTURE_DELAYS, [this.database.earliest]);
    if (affected < BATCH_SIZE) this.futureDelaysCheckedAt = performance.now();
  }
}
