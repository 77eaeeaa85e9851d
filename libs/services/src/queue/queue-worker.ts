/** The loop that claims jobs for this member's handlers, and does the queue's other due work. See DESIGN.md. */
import { ClusterState } from '@microcluster/nest';
import { nextTurn, performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import {
  allOrFirstError,
  BackgroundLoops,
  POLL_INTERVAL_MS,
  type ServiceLoop,
} from '../common/background-loops.js';
import { contentionDelayMs } from '../common/contention.js';
import { CLEANUP_TIMEOUT_MS } from '../common/running-tasks.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime, type Session } from '../common/service-runtime.js';
import type { Lease } from '../leases/lease.js';
import { Leases } from '../leases/leases.js';
import { Attempt } from './attempt.js';
import { decideClaims } from './decide-claims.js';
import { JobBacklog, type Backlog } from './job-backlog.js';
import { JobClaims, type Claim } from './job-claims.js';
import { JobOutcomes } from './job-outcomes.js';
import { JobRunner } from './job-runner.js';
import { JobTransitions } from './job-transitions.js';
import { MemberIdentities } from './member-identities.js';
import { QueueNotices } from './queue-notices.js';
import { QUEUE_SETTINGS, type QueueSettings } from './queue-options.js';
import { RunningJobs } from './running-jobs.js';
import { WorkerWakeups } from './worker-wakeups.js';

/** An idle worker keeps its lease this long, so that a steady trickle of jobs does not acquire one each. */
const IDLE_LEASE_MS = 2_000;
/** How often a worker with running jobs stores their progress, and checks for a restore or a missed cancellation. */
const BUSY_POLL_MS = 500;
/** A claim with its lease takes about as long as this many reads, and at least `MIN_CLAIM_MS`. */
const READS_PER_CLAIM = 5;
const MIN_CLAIM_MS = 10;

@Injectable()
export class QueueWorker {
  private readonly loop: ServiceLoop;
  /** Covers all jobs that this member has claimed. */
  private lease: Lease | undefined;
  /** The ID of this member's row. It is read once per session, because a later member can have the same name. */
  private memberId: number | null = null;
  private lastBusyAt = 0;
  /** How long the last read of the backlog has taken. */
  private readMs = 0;
  /** The jobs whose attempts the previous step has recorded. */
  private recorded: string[] = [];

  constructor(
    @Inject(QUEUE_SETTINGS) private readonly settings: QueueSettings,
    private readonly backlog: JobBacklog,
    private readonly transitions: JobTransitions,
    private readonly claims: JobClaims,
    private readonly running: RunningJobs,
    private readonly outcomes: JobOutcomes,
    private readonly runner: JobRunner,
    private readonly identities: MemberIdentities,
    private readonly leases: Leases,
    private readonly notices: QueueNotices,
    private readonly wakeups: WorkerWakeups,
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
    private readonly runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    this.loop = loops.create(() => this.step());
    const wake = () => this.loop.wakeAfter(this.reactionMs());
    notices.onAnnounced(() => this.loop.wake());
    notices.onAnnouncedToAll(() => runner.handlers.size > 0 && wake());
    notices.onWoken(({ name, isBroadcast }) => {
      // Do not wake a full worker, which reads the backlog anyway when one of its jobs ends.
      if (wakeups.freeSlots(name) > 0) this.loop.wakeAfter(isBroadcast ? this.reactionMs() : 0);
    });
    // A member without handlers still recovers jobs, because the crashed member may have been the only worker.
    notices.onMemberLost(wake);
    runtime.register((session) => this.work(session));
  }

  private async work(session: Session): Promise<void> {
    this.memberId = null;
    const drained = new AbortController();
    const looping = this.loop.run(drained.signal);
    await this.running.tasks.drain(session, this.settings.shutdownGraceMs);
    drained.abort();
    await looping;
    // If this fails, the lease ends, and other members recover the jobs.
    await this.database
      .bounded(() => this.handBack(), session.closed, CLEANUP_TIMEOUT_MS)
      .catch(() => undefined);
    this.running.clear();
    if (this.wakeups.isPending) this.notices.announceToAll();
  }

  private async step(): Promise<number> {
    this.memberId ??= await this.identities.ownMemberId();
    const sentAt = performance.now();
    const [backlog] = await allOrFirstError([
      this.backlog.read(this.memberId, [...this.runner.handlers.keys()], this.wakeups.beginRead()),
      this.startClaimed(),
    ]);
    this.readMs = performance.now() - sentAt;
    this.abortRevoked(backlog);
    // A waiter that registers after this read finds the finished job by itself.
    if (backlog.hasWaiters && this.recorded.length > 0) this.notices.announceEnded(this.recorded);
    // Let short jobs finish now, so that this step records their outcomes and claims the next jobs.
    await nextTurn();
    const claims = this.planClaims(backlog);
    const wakeupMs = claims ? this.wakeups.wakeOthers(backlog, claims, 2 * this.claimMs()) : 0;
    const [recorded, hasAdvanced, hasClaimed] = await allOrFirstError([
      this.running.record(),
      this.advance(backlog),
      this.claim(claims ?? []),
    ]);
    this.recorded = recorded.map(({ job }) => job.id);
    this.wakeups.noteEnded(recorded);
    if (recorded.length > 0) this.lastBusyAt = performance.now();
    if (recorded.length > 0 || hasAdvanced || hasClaimed) return 0;
    if (this.runtime.session !== undefined) this.wakeups.reportIdle();
    const nextCheckMs =
      this.running.unrecorded.length > 0 ? BUSY_POLL_MS : await this.releaseIfIdle();
    const dueMs = (backlog.nextDelayMs ?? Infinity) + this.reactionMs();
    return Math.min(dueMs, wakeupMs, nextCheckMs, POLL_INTERVAL_MS);
  }

  /** How long to wait before reacting to something that all workers learn at the same time. */
  private reactionMs(): number {
    return contentionDelayMs(this.cluster, this.claimMs());
  }

  private claimMs(): number {
    return Math.max(MIN_CLAIM_MS, READS_PER_CLAIM * this.readMs);
  }

  /**
   * Starts the jobs that the database lists under this member's lease and that are not running. Reading them back also
   * finds the jobs of a claim whose outcome was unknown.
   */
  private async startClaimed(): Promise<void> {
    const { lease } = this;
    if (lease?.isHeld !== true) return;
    const known = this.running.unrecorded
      .filter((attempt) => attempt.lease === lease)
      .map(({ job }) => job.id);
    const jobs = await this.claims.claimed(lease.token, known);
    for (const handler of this.runner.handlers.values()) {
      let freeSlots = this.running.freeSlots(handler);
      for (const job of jobs.filter(({ name }) => name === handler.options.name)) {
        if (!lease.isHeld || this.runtime.session === undefined) return;
        // A canceled job ends without a call of its handler.
        if (job.canceled || freeSlots-- > 0)
          this.running.start(handler, new Attempt(job, lease), () => this.loop.wake());
      }
    }
  }

  /** Aborts the attempts that a cancellation or a restore has ended. */
  private abortRevoked({ canceled, firstToken }: Backlog): void {
    const ids = new Set(canceled);
    for (const attempt of this.running.unrecorded) if (ids.has(attempt.job.id)) attempt.cancel();
    if (this.lease?.isHeld && this.lease.token < firstToken) {
      this.lease.end('has ended, because a restore has replaced the jobs');
      void this.leases.release(this.lease);
      this.notices.announceToAll();
      this.notices.announceEnded();
    }
  }

  /** @returns whether any job was due to change its state */
  private async advance(backlog: Backlog): Promise<boolean> {
    const writes = this.transitions.advance(backlog);
    if (backlog.hasAbandoned) writes.push(this.outcomes.recoverAbandoned(backlog.firstToken));
    if (writes.length === 0) return false;
    await allOrFirstError(writes);
    this.notices.announce();
    if (backlog.hasAbandoned) this.notices.announceToAll();
    return true;
  }

  /** @returns `undefined` if only the next backlog can tell what to claim */
  private planClaims({ ready, hasSuspects }: Backlog): Claim[] | undefined {
    if (this.runtime.session === undefined) return [];
    const candidates = ready.flatMap((queue) => {
      const handler = this.runner.handlers.get(queue.name);
      return handler
        ? [{ ...queue, handler: handler.options, freeSlots: this.running.freeSlots(handler) }]
        : [];
    });
    const { unrecorded } = this.running;
    // A suspect or another name may be next for a key or a slot that this step frees. The next backlog shows that.
    const isOutdated = unrecorded.some(
      ({ job, outcome }) =>
        outcome !== undefined &&
        (hasSuspects || (job.concurrencyKey !== null && candidates.length > 1)),
    );
    const running = unrecorded.filter(({ outcome }) => outcome === undefined);
    return isOutdated ? undefined : decideClaims(candidates, running, performance.now());
  }

  /** @returns whether the backlog has changed */
  private async claim(claims: readonly Claim[]): Promise<boolean> {
    if (claims.length === 0) return false;
    if (this.lease?.isHeld !== true)
      this.lease = await this.leases.acquireAnonymous('queue', this.settings.leaseTtlMs);
    const { lease } = this;
    if (lease === undefined || this.runtime.session === undefined) return false;
    this.lastBusyAt = performance.now();
    const counts = await allOrFirstError(
      claims.map((claim) => this.claims.claim(claim, lease.token, this.cluster.name)),
    );
    // If another member was first to claim a suspect, other jobs are still waiting.
    return counts.some((count) => count > 0) || claims[0]?.suspect !== undefined;
  }

  /** @returns when to check again */
  private async releaseIfIdle(): Promise<number> {
    // At shutdown, the lease still covers the jobs to hand back.
    if (this.lease === undefined || this.runtime.session === undefined) return Infinity;
    const remainingMs = this.lastBusyAt + IDLE_LEASE_MS - performance.now();
    if (remainingMs > 0) return remainingMs;
    const { lease } = this;
    this.lease = undefined;
    await this.leases.release(lease);
    return Infinity;
  }

  private async handBack(): Promise<void> {
    this.running.interrupt();
    await this.running.record();
    // The attempts of a lost lease count, and are recovered like those of a crash.
    if (this.lease?.isHeld !== true) return;
    await this.claims.handBack(this.lease.token, 'shutdown');
    this.notices.announceToAll();
    this.notices.announceEnded();
  }
}
