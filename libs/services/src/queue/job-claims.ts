/**
 * The statements of a worker. Each is atomic and safe to repeat. None needs a transaction or returns rows from a write,
 * so that they can share a group commit.
 */
import { Injectable } from '@nestjs/common';
import { NOW, ServiceDatabase } from '../common/service-database.js';
import type { HandlerSettings } from './queue-options.js';

/** What there is to do. */
export interface Backlog {
  /** The names that have a waiting job and are not paused. */
  readonly ready: readonly string[];
  /** The time until the next delay ends. Zero or negative if one has ended. */
  readonly nextDelayMs: number;
  /** Whether a job is active under a lease that no longer exists. */
  readonly hasAbandoned: boolean;
}

export interface ClaimedJob {
  readonly id: string;
  readonly name: string;
  readonly data: string | null;
  readonly attempt: number;
  readonly maxAttempts: number;
}

export interface FailedAttempt {
  readonly error: string;
  /** `undefined` if the job has failed for good. */
  readonly retryInMs: number | undefined;
}

const ABANDONED = `state = 'active' AND lease NOT IN (SELECT token FROM cluster_leases)`;
const DELAYED_JOBS = `cluster_jobs INDEXED BY cluster_jobs_delayed`;

@Injectable()
export class JobClaims {
  constructor(private readonly database: ServiceDatabase) {}

  /** @param names the names that this member has handlers for */
  async backlog(names: readonly string[]): Promise<Backlog> {
    const [row] = await this.database.query<{
      ready: string;
      nextDelayMs: number | null;
      hasAbandoned: number;
    }>(
      `SELECT
         (SELECT json_group_array(value) FROM json_each(?)
            WHERE value NOT IN (SELECT name FROM cluster_paused_queues)
              AND EXISTS (SELECT 1 FROM cluster_jobs WHERE state = 'waiting' AND name = value)) AS ready,
         (SELECT min(run_at) FROM ${DELAYED_JOBS} WHERE state = 'delayed') - ${NOW} AS nextDelayMs,
         EXISTS (SELECT 1 FROM cluster_jobs WHERE ${ABANDONED}) AS hasAbandoned`,
      [JSON.stringify(names)],
    );
    return {
      ready: JSON.parse(row?.ready ?? '[]'),
      nextDelayMs: row?.nextDelayMs ?? Infinity,
      hasAbandoned: row?.hasAbandoned === 1,
    };
  }

  /** Counts the attempt now, so that a job which crashes its member does not run forever. @returns how many it claimed */
  async claim(
    handler: HandlerSettings,
    count: number,
    lease: number,
    member: string,
  ): Promise<number> {
    const { name, attempts, clusterConcurrency = Number.MAX_SAFE_INTEGER } = handler;
    const { affected } = await this.database.execute(
      `UPDATE cluster_jobs
         SET state = 'active', lease = ?, member = ?, attempts = attempts + 1, max_attempts = coalesce(max_attempts, ?)
         WHERE number IN (
           SELECT number FROM cluster_jobs WHERE state = 'waiting' AND name = ? ORDER BY priority DESC, number
             LIMIT max(0, min(?, ? - (SELECT count(*) FROM cluster_jobs WHERE state = 'active' AND name = ?))))
           AND EXISTS (SELECT 1 FROM cluster_leases WHERE token = ?)
           AND NOT EXISTS (SELECT 1 FROM cluster_paused_queues WHERE name = ?)`,
      [lease, member, attempts, name, count, clusterConcurrency, name, lease, name],
    );
    return affected;
  }

  /** The jobs that are active under `lease`, other than `known`. */
  claimed(lease: number, known: readonly string[]): Promise<ClaimedJob[]> {
    return this.database.query(
      `SELECT id, name, data, attempts AS attempt, max_attempts AS maxAttempts FROM cluster_jobs
         WHERE state = 'active' AND lease = ? AND id NOT IN (SELECT value FROM json_each(?))
         ORDER BY priority DESC, number`,
      [lease, JSON.stringify(known)],
    );
  }

  async complete(ids: readonly string[], lease: number): Promise<void> {
    await this.database.execute(
      `UPDATE cluster_jobs SET state = 'completed', lease = NULL, data = NULL, error = NULL, finished_at = ${NOW}
         WHERE id IN (SELECT value FROM json_each(?)) AND lease = ?`,
      [JSON.stringify(ids), lease],
    );
  }

  /** Does nothing if the attempt is no longer the job's current one. */
  async fail(
    { id, attempt }: ClaimedJob,
    lease: number,
    { error, retryInMs }: FailedAttempt,
  ): Promise<void> {
    const [change, ...values] =
      retryInMs === undefined
        ? [`state = 'failed', finished_at = ${NOW}`]
        : [`state = 'delayed', run_at = ${NOW} + ?`, retryInMs];
    await this.database.execute(
      `UPDATE cluster_jobs SET ${change}, lease = NULL, error = ? WHERE id = ? AND lease = ? AND attempts = ?`,
      [...values, error, id, lease, attempt],
    );
  }

  /** Gives up the jobs of a lease at shutdown, without using up an attempt. */
  async handBack(lease: number): Promise<void> {
    await this.database.execute(
      `UPDATE cluster_jobs SET state = 'waiting', lease = NULL, attempts = attempts - 1 WHERE state = 'active' AND lease = ?`,
      [lease],
    );
  }

  async endDueDelays(): Promise<void> {
    await this.database.execute(
      `UPDATE ${DELAYED_JOBS} SET state = 'waiting' WHERE state = 'delayed' AND run_at <= ${NOW}`,
    );
  }

  /** Retries or fails the jobs of members that have crashed or are cut off. */
  async recoverAbandoned(): Promise<void> {
    await this.database.execute(
      `UPDATE cluster_jobs
         SET state = iif(attempts < max_attempts, 'waiting', 'failed'),
             finished_at = iif(attempts < max_attempts, NULL, ${NOW}),
             run_at = ${NOW}, lease = NULL, error = 'The attempt was interrupted, because ' || member || ' lost its lease'
         WHERE ${ABANDONED}`,
    );
  }

  /** Deletes all but the last `keep` jobs of one name and state. */
  async prune(name: string, state: 'completed' | 'failed', keep: number): Promise<void> {
    await this.database.execute(
      `DELETE FROM cluster_jobs WHERE number IN (
         SELECT number FROM cluster_jobs WHERE state = ? AND name = ? ORDER BY finished_at DESC, number DESC LIMIT -1 OFFSET ?)`,
      [state, name, keep],
    );
  }
}
