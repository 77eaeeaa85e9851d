/** Moves jobs between the states in which they wait. */
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { POLL_INTERVAL_MS } from '../common/background-loops.js';
import { checkedNow, CLOCK_TOLERANCE_MS, ServiceDatabase } from '../common/service-database.js';
import { IS_KEY_BUSY } from './concurrency-limits.js';
import {
  BACKGROUND_PRIORITY,
  BATCH_SIZE,
  HOLDER,
  inStartOrder,
  IS_RECONCILER_JOB,
  READY_STATE,
  UNIQUE_KEY,
} from './job-schema.js';

const NOW = checkedNow('?1');
export const DELAYED_JOBS = `cluster_jobs INDEXED BY cluster_jobs_delayed WHERE state = 'delayed'`;
/** The jobs whose delay has begun in the future, because the clock was ahead then or is behind now. */
export const FUTURE_DELAYS = `cluster_jobs INDEXED BY cluster_jobs_delayed_at
  WHERE state = 'delayed' AND delayed_at > ${NOW} + ${CLOCK_TOLERANCE_MS}`;
/** The job for a changed row waits only for a run, and not for the retry of a run that has failed. */
export const DUE_SUCCESSORS = `SELECT number FROM cluster_jobs AS job WHERE state = 'successor' AND NOT EXISTS (
  SELECT 1 FROM ${HOLDER} AND iif(${IS_RECONCILER_JOB} AND job.priority > ${BACKGROUND_PRIORITY}, state = 'active', true))`;

const END_DELAYS = `UPDATE cluster_jobs SET state = ${READY_STATE}
  WHERE number IN (SELECT number FROM ${DELAYED_JOBS} AND run_at <= ${NOW} ORDER BY run_at LIMIT ${BATCH_SIZE})`;

/** Counts each future delay again from now, and ends it at that time. `run_at` stays, in case it is the right one. */
const FALLBACK = `${NOW} + run_at - delayed_at`;
const END_FUTURE_DELAYS = `UPDATE cluster_jobs
  SET state = iif(fallback_at <= ${NOW}, ${READY_STATE}, state), fallback_at = ${FALLBACK}
  WHERE number IN (SELECT number FROM ${FUTURE_DELAYS}
    AND (fallback_at IS NULL OR fallback_at <= ${NOW} OR fallback_at > ${FALLBACK}) LIMIT ${BATCH_SIZE})`;

/** If a job still has the key, the unique index deletes it, and its successor continues its count of failures. */
const PROMOTE_SUCCESSORS = `UPDATE OR REPLACE cluster_jobs AS job
  SET state = iif(run_at > created_at AND run_at > ${NOW}, 'delayed', coalesce((SELECT ${READY_STATE} FROM ${HOLDER}), 'waiting')),
      (attempts, suspect, error) = (SELECT coalesce(max(attempts), job.attempts), suspect, error FROM ${HOLDER}),
      run_at = max(run_at, ${NOW}), unique_key = ${UNIQUE_KEY}, next_key = NULL
  WHERE number IN (${DUE_SUCCESSORS} LIMIT ${BATCH_SIZE})`;

const BLOCK = `UPDATE cluster_jobs AS job SET state = 'blocked'
  WHERE number IN (SELECT number FROM ${inStartOrder('waiting', '?')} LIMIT ${BATCH_SIZE})
    AND (concurrency_key = ? OR ${IS_KEY_BUSY})`;

/** The part of the backlog that says which jobs must move. */
interface DueJobs {
  readonly nextDelayMs: number | null;
  readonly hasDueSuccessors: 0 | 1;
  readonly hasFutureDelays: 0 | 1;
  readonly ready: readonly { readonly storedName: string; readonly blockingKey: string | null }[];
}

@Injectable()
export class JobTransitions {
  private futureDelaysCheckedAt = -Infinity;

  constructor(private readonly database: ServiceDatabase) {}

  /** Moves one batch of each kind that is due. @returns the writes, or none if nothing is due */
  advance({ nextDelayMs, hasDueSuccessors, hasFutureDelays, ready }: DueJobs): Promise<unknown>[] {
    const writes: Promise<unknown>[] = [];
    const now = [this.database.earliest];
    if (nextDelayMs !== null && nextDelayMs <= 0)
      writes.push(this.database.execute(END_DELAYS, now));
    if (hasDueSuccessors) writes.push(this.database.execute(PROMOTE_SUCCESSORS, now));
    if (hasFutureDelays && performance.now() - this.futureDelaysCheckedAt >= POLL_INTERVAL_MS / 2)
      writes.push(this.endFutureDelays());
    for (const { storedName, blockingKey } of ready) {
      if (blockingKey !== null)
        writes.push(this.database.execute(BLOCK, [storedName, blockingKey]));
    }
    return writes;
  }

  /** The statement reads all such jobs, so it runs about once per poll instead of in every step. */
  private async endFutureDelays(): Promise<void> {
    const { affected } = await this.database.execute(END_FUTURE_DELAYS, [this.database.earliest]);
    if (affected < BATCH_SIZE) this.futureDelaysCheckedAt = performance.now();
  }
}
