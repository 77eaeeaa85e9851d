/** Claims jobs for this member's handlers, and records their results. See ../DESIGN.md. */
import { ClusterState } from '@microcluster/nest';
import { inRootContext, nextTurn, performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import {
  BackgroundLoops,
  POLL_INTERVAL_MS,
  type BackgroundLoop,
} from '../common/background-loop.js';
import { CLEANUP_TIMEOUT_MS, RunningTasks } from '../common/running-tasks.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime, type Session } from '../common/service-runtime.js';
import type { Lease } from '../leases/lease.js';
import { Leases } from '../leases/leases.js';
import { JobClaims, type ClaimedJob } from './job-claims.js';
import { JobRunner, type AttemptResult, type Handler } from './job-runner.js';
import { QueueNotices } from './queue-notices.js';
import { QUEUE_SETTINGS, type QueueSettings } from './queue-options.js';

/** An idle worker keeps its lease this long, so that a steady trickle of jobs does not acquire one each. */
const IDLE_LEASE_MS = 2_000;

/** An attempt, from its start until the database has its result. */
interface Attempt {
  readonly job: ClaimedJob;
  readonly lease: Lease;
  result?: AttemptResult;
}

@Injectable()
export class QueueWorker {
  private readonly tasks = new RunningTasks();
  private readonly attempts = new Set<Attempt>();
  private readonly loop: BackgroundLoop;
  /** Covers all jobs that this member has claimed. */
  private lease: Lease | undefined;
  private lastBusyAt = 0;

  constructor(
    @Inject(QUEUE_SETTINGS) private readonly settings: QueueSettings,
    private readonly claims: JobClaims,
    private readonly runner: JobRunner,
    private readonly leases: Leases,
    private readonly notices: QueueNotices,
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
    private readonly runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    this.loop = loops.create(() => this.step());
    notices.onChange(() => this.loop.wake());
    runtime.register((session) => this.work(session));
  }

  private async work(session: Session): Promise<void> {
    if (this.runner.handlers.size === 0) return;
    const drained = new AbortController();
    const running = this.loop.run(drained.signal);
    await this.tasks.drain(session, this.settings.shutdownGraceMs);
    drained.abort();
    await running;
    // If this fails, the lease ends, and other members recover the jobs.
    await this.database
      .bounded(() => this.handBack(), session.closed, CLEANUP_TIMEOUT_MS)
      .catch(() => undefined);
    this.attempts.clear();
  }

  private async step(): Promise<number> {
    if (this.runtime.session === undefined) {
      await this.recordResults();
      return Infinity;
    }
    const [backlog] = await allOrFirstError([
      this.claims.backlog(this.runner.names),
      this.startClaimed(),
    ]);
    // Short jobs finish now, so that this step records their results and claims their successors.
    await nextTurn();
    const isDelayOver = backlog.nextDelayMs <= 0;
    const hasResults = [...this.attempts].some(({ result }) => result !== undefined);
    const [, claimed] = await allOrFirstError([
      this.recordResults(),
      this.claim(backlog.ready),
      isDelayOver && this.claims.endDueDelays(),
      backlog.hasAbandoned && this.claims.recoverAbandoned(),
    ]);
    if (isDelayOver || backlog.hasAbandoned) this.notices.announce();
    if (claimed > 0 || hasResults) return 0;
    return Math.min(backlog.nextDelayMs, await this.releaseIfIdle(), POLL_INTERVAL_MS);
  }

  /**
   * Starts the jobs that the database lists under this member's lease and that are not running. Reading them back also
   * finds the jobs of a claim whose outcome was unknown.
   */
  private async startClaimed(): Promise<void> {
    const { lease } = this;
    if (lease?.isHeld !== true) return;
    const known = [...this.attempts]
      .filter((attempt) => attempt.lease === lease)
      .map(({ job }) => job.id);
    const jobs = await this.claims.claimed(lease.token, known);
    for (const handler of this.runner.handlers.values()) {
      const own = jobs.filter(({ name }) => name === handler.options.name);
      for (const job of own.slice(0, this.freeSlots(handler))) {
        if (lease.isHeld && this.runtime.session !== undefined) this.start(handler, job, lease);
      }
    }
  }

  private start(handler: Handler, job: ClaimedJob, lease: Lease): void {
    const attempt: Attempt = { job, lease };
    this.attempts.add(attempt);
    void inRootContext(() =>
      this.tasks.run([lease.signal], async (signal) => {
        attempt.result = await this.runner.run(handler, job, lease, signal);
        this.loop.wake();
      }),
    );
  }

  private freeSlots({ options: { name, concurrency } }: Handler): number {
    let running = 0;
    for (const { job, result } of this.attempts)
      if (job.name === name && result === undefined) running += 1;
    return Math.max(0, concurrency - running);
  }

  /** @returns the number of jobs that were claimed */
  private async claim(ready: readonly string[]): Promise<number> {
    const wanting = [...this.runner.handlers.values()].filter(
      (handler) => ready.includes(handler.options.name) && this.freeSlots(handler) > 0,
    );
    if (wanting.length === 0) return 0;
    if (this.lease?.isHeld !== true)
      this.lease = await this.leases.acquireAnonymous('queue', this.settings.leaseTtlMs);
    const { lease } = this;
    if (lease === undefined || this.runtime.session === undefined) return 0;
    this.lastBusyAt = performance.now();
    const counts = await allOrFirstError(
      wanting.map((handler) =>
        this.claims.claim(handler.options, this.freeSlots(handler), lease.token, this.cluster.name),
      ),
    );
    return counts.reduce((sum, count) => sum + count, 0);
  }

  /** An attempt stays in `attempts` until this succeeds, so a failed write is retried and the job is not started again. */
  private async recordResults(): Promise<void> {
    const ended = [...this.attempts].filter(({ result }) => result !== undefined);
    if (ended.length === 0) return;
    const completed = ended.filter(({ result }) => result === 'completed');
    const failed = ended.flatMap(({ job, lease, result }) =>
      typeof result === 'object' ? [{ job, lease, result }] : [],
    );
    const exhausted = failed.filter(({ result }) => result.retryInMs === undefined);
    const namesOf = (attempts: readonly Attempt[]) => [
      ...new Set(attempts.map(({ job }) => job.name)),
    ];
    await allOrFirstError([
      ...[...new Set(completed.map(({ lease }) => lease))].map((lease) =>
        this.claims.complete(
          completed.filter((it) => it.lease === lease).map(({ job }) => job.id),
          lease.token,
        ),
      ),
      ...failed.map(({ job, lease, result }) => this.claims.fail(job, lease.token, result)),
      ...namesOf(completed).map((name) =>
        this.claims.prune(name, 'completed', this.settings.keepCompleted),
      ),
      ...namesOf(exhausted).map((name) =>
        this.claims.prune(name, 'failed', this.settings.keepFailed),
      ),
    ]);
    for (const attempt of ended) this.attempts.delete(attempt);
    this.lastBusyAt = performance.now();
  }

  /** @returns when to check again */
  private async releaseIfIdle(): Promise<number> {
    if (this.lease === undefined || this.attempts.size > 0) return Infinity;
    const remainingMs = this.lastBusyAt + IDLE_LEASE_MS - performance.now();
    if (remainingMs > 0) return remainingMs;
    const { lease } = this;
    this.lease = undefined;
    await this.leases.release(lease);
    return Infinity;
  }

  private async handBack(): Promise<void> {
    await this.recordResults();
    if (this.lease === undefined) return;
    await this.claims.handBack(this.lease.token);
    this.notices.announce();
  }
}

/** Like `Promise.all()`, but rejects only after all have settled, so that nothing overlaps the next step. */
async function allOrFirstError<const Work extends readonly unknown[]>(
  work: Work,
): Promise<{ -readonly [Index in keyof Work]: Awaited<Work[Index]> }> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
