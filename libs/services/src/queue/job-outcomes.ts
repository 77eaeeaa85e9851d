/** Stores how attempts have ended, including those of crashed members, and reports what it has stored. */
import { ClusterEvents } from '@microcluster/nest';
import { Injectable, Logger } from '@nestjs/common';
import type { Counter } from 'prom-client';
import { allOrFirstError } from '../common/background-loops.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import {
  JobClaims,
  type AbandonedJob,
  type ActiveJob,
  type EndedAttempt,
  type Outcome,
} from './job-claims.js';
import { CANCELED, memberRemoved, retryDelayMs } from './job-handler.js';
import { JobHistory } from './job-history.js';
import { JobRunner } from './job-runner.js';
import { UNLIMITED_ATTEMPTS } from './job-schema.js';
import { QueueNotices } from './queue-notices.js';

/** Completed jobs share a statement, unless their results could make it very large. */
const MAX_SHARED_RESULT_LENGTH = 1_024;

@Injectable()
export class JobOutcomes {
  private readonly logger = new Logger('ClusterQueue');
  private readonly attempts: Counter<'name' | 'outcome'>;

  constructor(
    private readonly claims: JobClaims,
    private readonly history: JobHistory,
    private readonly runner: JobRunner,
    private readonly notices: QueueNotices,
    private readonly database: ServiceDatabase,
    private readonly events: ClusterEvents,
    metrics: ServiceMetrics,
  ) {
    this.attempts = metrics.counter({
      name: 'microcluster_queue_attempts_total',
      help: 'Attempts at jobs that this member has run or recovered, by outcome: completed, retried, failed, canceled or interrupted.',
      labelNames: ['name', 'outcome'],
    });
  }

  /** Safe to repeat. */
  async record(attempts: readonly EndedAttempt[]): Promise<void> {
    await allOrFirstError([
      this.store(attempts.filter(sharesStatement)),
      ...attempts.filter((it) => !sharesStatement(it)).map((it) => this.store([it])),
    ]);
  }

  countInterrupted({ name }: ActiveJob): void {
    this.attempts.inc({ name, outcome: 'interrupted' });
  }

  /**
   * Ends the attempts of one lost lease. That is one statement, so every member sees all or none of the jobs that ran
   * together.
   *
   * @param firstToken the jobs of older leases come from a backup, and have not crashed
   */
  async recoverAbandoned(firstToken: number): Promise<void> {
    const jobs = await this.claims.abandoned();
    const [first] = jobs;
    if (first === undefined) return;
    const isRestored = first.lease < firstToken;
    const cause = isRestored ? 'a restore has replaced the jobs' : `${first.member} lost its lease`;
    const ended = jobs.filter(
      (job) => !isRestored || job.canceled || job.attempt >= job.maxAttempts,
    );
    await this.store(ended.map((job) => ({ job, outcome: this.crashOutcome(job, cause) })));
    if (isRestored) await this.claims.handBack(first.lease, 'restore');
    this.notices.announceEnded(ended.map(({ id }) => id));
  }

  private crashOutcome(job: AbandonedJob, cause: string): Outcome {
    if (job.canceled) return { kind: 'canceled', error: CANCELED };
    if (job.isOrphaned) return { kind: 'failed', error: memberRemoved(job.member) };
    const error = `The attempt was interrupted, because ${cause}`;
    if (job.attempt >= job.maxAttempts) return { kind: 'failed', error, isCrash: true };
    const { backoffMs, maxBackoffMs } = this.runner.handlers.get(job.name)?.options ?? job;
    const backoff = { backoffMs: backoffMs ?? 0, maxBackoffMs: maxBackoffMs ?? 0 };
    return {
      kind: 'retried',
      error,
      isCrash: true,
      retryInMs: retryDelayMs(backoff, job.attempt, Math.random()),
    };
  }

  /** Several members may try to end the same attempts. Only the member that succeeds reports them. */
  private async store(attempts: readonly EndedAttempt[]): Promise<void> {
    if (attempts.length === 0) return;
    const stored = await this.database.once(() => this.claims.end(attempts));
    if (stored === 0) return;
    for (const attempt of attempts) {
      // A job that was canceled meanwhile is still active.
      if (stored === attempts.length || !(await this.claims.current(attempt.job)))
        this.report(attempt);
    }
  }

  private report({ job, outcome: { kind, error, stack, isCrash } }: EndedAttempt): void {
    const { id, name, attempt, maxAttempts } = job;
    this.attempts.inc({ name, outcome: kind });
    if (kind === 'retried') {
      const limit = maxAttempts < UNLIMITED_ATTEMPTS ? ` of ${maxAttempts}` : '';
      const message = `Attempt ${attempt}${limit} at the job "${name}" (${id}) failed: ${error}`;
      this.logger.warn(message);
      if (isCrash) this.publish('job-interrupted', job, message);
      return;
    }
    this.history.pruneSoon(name, kind === 'completed' ? kind : 'failed');
    if (kind === 'failed') {
      const message = `The job "${name}" (${id}) has failed in attempt ${Math.min(attempt, maxAttempts)}, and is not retried: ${error}`;
      this.logger.error(message, stack);
      this.publish('job-failed', job, message);
    }
  }

  private publish(name: string, job: ActiveJob, message: string): void {
    this.events.publish({ feature: 'queue', name, message, data: { queue: job.name, id: job.id } });
  }
}

function sharesStatement({ outcome: { kind, result } }: EndedAttempt): boolean {
  return kind === 'completed' && (result?.length ?? 0) <= MAX_SHARED_RESULT_LENGTH;
}
