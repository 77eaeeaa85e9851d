/** The attempts on this member. */
import { inRootContext, performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import { allOrFirstError } from '../common/background-loops.js';
import { RunningTasks } from '../common/running-tasks.js';
import { shuttingDown } from '../common/service-database.js';
import { Leases } from '../leases/leases.js';
import type { Attempt } from './attempt.js';
import { reservation } from './concurrency-limits.js';
import { JobClaims, type EndedAttempt } from './job-claims.js';
import { JobOutcomes } from './job-outcomes.js';
import { JobRunner, type Handler } from './job-runner.js';
import { QueueNotices } from './queue-notices.js';
import { QUEUE_SETTINGS, type QueueSettings } from './queue-options.js';

/** The shortest time between two commits of progress. Each covers all jobs of the member. */
const PROGRESS_INTERVAL_MS = 500;

@Injectable()
export class RunningJobs {
  readonly tasks = new RunningTasks();
  private readonly attempts = new Set<Attempt>();
  private progressDueAt = 0;

  constructor(
    @Inject(QUEUE_SETTINGS) private readonly settings: QueueSettings,
    private readonly runner: JobRunner,
    private readonly claims: JobClaims,
    private readonly outcomes: JobOutcomes,
    private readonly leases: Leases,
    private readonly notices: QueueNotices,
  ) {}

  /** The attempts that the database still lists as active. */
  get unrecorded(): Attempt[] {
    return this.where(({ isRecorded }) => !isRecorded);
  }

  /** The attempts whose handlers have not returned within `ms` of the abort of their signals. */
  unresponsive(ms: number): Attempt[] {
    const limit = performance.now() - ms;
    return this.where(
      ({ isHandlerRunning, abortedAt = Infinity }) => isHandlerRunning && abortedAt <= limit,
    );
  }

  freeSlots({ options: { name, concurrency } }: Handler): number {
    const running = this.where(
      ({ job, isHandlerRunning }) => isHandlerRunning && job.name === name,
    );
    return Math.max(0, concurrency - running.length);
  }

  /** @param onChange called when the attempt has an outcome, and when its handler has returned */
  start(handler: Handler, attempt: Attempt, onChange: () => void): void {
    this.attempts.add(attempt);
    void inRootContext(() =>
      this.tasks.track(attempt, [attempt.lease.signal], async () => {
        attempt.outcome = await this.runner.run(handler, attempt, onChange);
        onChange();
      }),
    );
  }

  /**
   * Stores outcomes and progress. An attempt stays unrecorded until this succeeds, so a failed write is retried and the
   * job is not started again.
   *
   * @returns the attempts that it has recorded
   */
  async record(): Promise<Attempt[]> {
    const ended = this.unrecorded.filter(({ outcome }) => outcome !== undefined);
    // A timed-out handler needs its reservations before its job stops being active.
    for (const attempt of this.where(
      (it) => it.isHandlerRunning && (it.outcome !== undefined || !it.lease.isHeld),
    ))
      await this.reserve(attempt);
    await allOrFirstError([this.outcomes.record(ended.filter(hasOutcome)), this.storeProgress()]);
    for (const attempt of ended) {
      attempt.isRecorded = true;
      if (!hasOutcome(attempt) && attempt.lease.isHeld) this.outcomes.countInterrupted(attempt.job);
    }
    for (const attempt of this.where((it) => it.isRecorded && !it.isHandlerRunning))
      this.forget(attempt);
    return ended;
  }

  /** Ends the attempts whose handlers have ignored a shutdown, as if they had thrown. */
  interrupt(): void {
    for (const attempt of this.unrecorded) {
      const handler = this.runner.handlers.get(attempt.job.name);
      if (handler) attempt.outcome ??= this.runner.failure(handler, attempt, shuttingDown());
    }
  }

  clear(): void {
    this.attempts.clear();
  }

  private where(condition: (attempt: Attempt) => boolean): Attempt[] {
    return [...this.attempts].filter(condition);
  }

  /**
   * Keeps the key of a handler that outlives its attempt, and after a timeout also its share of `clusterConcurrency`.
   * Replaces the reservations that an outage has ended.
   */
  private async reserve({
    job: { name, concurrencyKey },
    outcome,
    reservations,
  }: Attempt): Promise<void> {
    const purposes = concurrencyKey === null ? [] : [reservation('key', concurrencyKey)];
    if (
      outcome !== undefined &&
      this.runner.handlers.get(name)?.options.clusterConcurrency !== undefined
    )
      purposes.push(reservation('name', name));
    for (const purpose of purposes) {
      if (reservations.get(purpose)?.isHeld) continue;
      const lease = await this.leases.acquireAnonymous(purpose, this.settings.leaseTtlMs);
      if (lease !== undefined) reservations.set(purpose, lease);
    }
  }

  /** A job that only another member can run may be waiting for the key or a reservation. */
  private forget(attempt: Attempt): void {
    this.attempts.delete(attempt);
    if (attempt.job.concurrencyKey !== null) this.notices.announce();
    for (const lease of attempt.reservations.values())
      void this.leases.release(lease).then(() => this.notices.announce());
  }

  private async storeProgress(): Promise<void> {
    if (performance.now() < this.progressDueAt) return;
    const changes = this.where(
      (it) => it.outcome === undefined && it.progress !== it.storedProgress,
    ).map((attempt) => ({ attempt, job: attempt.job, progress: attempt.progress }));
    if (changes.length === 0) return;
    await this.claims.storeProgress(changes);
    for (const { attempt, progress } of changes) attempt.storedProgress = progress;
    this.progressDueAt = performance.now() + PROGRESS_INTERVAL_MS;
  }
}

function hasOutcome(attempt: Attempt): attempt is Attempt & EndedAttempt {
  return typeof attempt.outcome === 'object';
}
