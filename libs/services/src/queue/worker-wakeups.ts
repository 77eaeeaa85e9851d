/** Finds other workers for the jobs that this member has announced and cannot start itself. See DESIGN.md. */
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import type { Attempt } from './attempt.js';
import { decideWakeup, type Wakeup } from './decide-wakeup.js';
import type { Backlog, ReadyQueue } from './job-backlog.js';
import type { Claim } from './job-claims.js';
import { JobRunner } from './job-runner.js';
import { QueueNotices } from './queue-notices.js';
import { RunningJobs } from './running-jobs.js';

/** A step counts at most this many jobs beyond the member's own slots. Further wake-ups cover the rest. */
const MAX_EXCESS = 100;

@Injectable()
export class WorkerWakeups {
  /** Whether jobs were announced since the last read of the backlog began, and whether that read is still to be used. */
  private isAnnounced = false;
  private isDue = false;
  /** Whether a job has left room under `clusterConcurrency`, for which another member's bound job may be waiting. */
  private hasLeftRoom = false;
  /** The stored names that this member watches until their jobs have started, or it has woken all workers. */
  private readonly watched = new Set<string>();
  private readonly wakeups = new Map<string, Wakeup | undefined>();
  /** By name: the free slots that other members have reported since this member last woke them. */
  private readonly idle = new Map<string, Map<string, number>>();
  /** By name: the members that have woken this one, and expect such a report. */
  private readonly wakers = new Map<string, Set<string>>();

  constructor(
    private readonly notices: QueueNotices,
    private readonly runner: JobRunner,
    private readonly running: RunningJobs,
  ) {
    notices.onAnnounced(() => (this.isAnnounced = true));
    notices.onWoken(({ name }, from) => {
      if (runner.handlers.has(name))
        this.wakers.set(name, (this.wakers.get(name) ?? new Set<string>()).add(from));
    });
    notices.onIdle(({ name, freeSlots }, from) => {
      const idle = this.idle.get(name) ?? new Map<string, number>();
      this.idle.set(name, idle.set(from, freeSlots));
    });
  }

  /** Whether jobs may be waiting that no other worker knows of. */
  get isPending(): boolean {
    return this.isAnnounced || this.isDue || this.watched.size > 0;
  }

  /** Call this before each read of the backlog. @returns how many jobs of each name the read must count */
  beginRead(): number {
    this.isDue ||= this.isAnnounced;
    this.isAnnounced = false;
    const slots = [...this.runner.handlers.values()].map(({ options }) => options.concurrency);
    return this.isPending ? Math.max(0, ...slots) + MAX_EXCESS : Number(this.hasLeftRoom);
  }

  noteEnded(attempts: readonly Attempt[]): void {
    this.hasLeftRoom ||= attempts.some(({ job }) => this.limitOf(job.name) < Infinity);
  }

  /**
   * @param claims what this member is about to claim
   * @returns the milliseconds until the backlog should show whether the woken workers have come
   */
  wakeOthers(
    { ready, boundToOthers, newest }: Backlog,
    claims: readonly Claim[],
    claimMs: number,
  ): number {
    const unbound = ready.filter(
      ({ name, member }) => member === undefined && (this.isDue || this.watched.has(name)),
    );
    const now = performance.now();
    this.isDue = false;
    this.hasLeftRoom = false;
    this.watched.clear();
    const all = [...ready, ...boundToOthers];
    for (const name of this.wakeups.keys())
      if (!all.some(({ storedName }) => storedName === name)) this.wakeups.delete(name);
    let checkAt = Infinity;
    for (const queue of [...unbound, ...boundToOthers]) {
      const { name, storedName, member: owner, waiting, blocked, suspect } = queue;
      const first = Math.min(waiting ?? Infinity, blocked ?? Infinity, suspect?.number ?? Infinity);
      const demand = { excess: this.excessOf(queue, claims), first, newest };
      const idle = this.idle.get(storedName);
      const { members, wakeup } = decideWakeup(
        demand,
        this.wakeups.get(storedName),
        [...(idle ?? [])],
        now,
        claimMs,
      );
      // No worker reports slots for bound jobs, so the decision is to wake either none or all that can run them.
      this.notices.wake(name, members === 'all' && owner !== undefined ? [owner] : members);
      this.wakeups.set(storedName, wakeup);
      if (members === 'all') {
        idle?.clear();
        continue;
      }
      for (const member of members) idle?.delete(member);
      this.watched.add(storedName);
      checkAt = Math.min(checkAt, wakeup?.checkAt ?? Infinity);
    }
    return checkAt - now;
  }

  /** Call this when the worker has nothing to claim. */
  reportIdle(): void {
    for (const [name, members] of this.wakers) {
      const freeSlots = this.freeSlots(name);
      if (freeSlots === 0) continue;
      for (const member of members) this.notices.reportIdle(member, { name, freeSlots });
      this.wakers.delete(name);
    }
  }

  freeSlots(name: string): number {
    const handler = this.runner.handlers.get(name);
    return handler === undefined ? 0 : this.running.freeSlots(handler);
  }

  private excessOf(
    { name, storedName, startable, running, suspect }: ReadyQueue,
    claims: readonly Claim[],
  ): number {
    const limit = this.limitOf(name);
    // Only the worker itself knows whether it may run a suspect.
    if (suspect !== null && running < limit) return Infinity;
    const claimed = claims.find(({ handler }) => handler.name === storedName)?.count ?? 0;
    return Math.min(startable, limit - running) - claimed;
  }

  private limitOf(name: string): number {
    return this.runner.handlers.get(name)?.options.clusterConcurrency ?? Infinity;
  }
}
