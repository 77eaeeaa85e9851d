/** Waits for the next planned time on every member. All times are the leader's, so a member's own clock is irrelevant. */
import { ClusterBus, ClusterState } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Injectable, Logger } from '@nestjs/common';
import {
  BackgroundLoops,
  POLL_INTERVAL_MS,
  type BackgroundLoop,
} from '../common/background-loop.js';
import { contentionDelayMs } from '../common/contention.js';
import { ServiceRuntime, type Session } from '../common/service-runtime.js';
import { LeaseNotices } from '../leases/lease-notices.js';
import { decideTick } from './decide-tick.js';
import { ScheduleRunner } from './schedule-runner.js';
import { ScheduleTable, type ScheduleRow } from './schedule-table.js';
import { ScheduledJobs, type ScheduledJob } from './scheduled-jobs.js';

/** Sent when an operator has changed a job. */
export const SCHEDULE_CHANGED = 'services.schedule-changed';

/** A running member starts every planned time that is at most this late. That covers an election, but not an outage. */
const CATCH_UP_MS = 30_000;
/** How long a member that has just started leaves recent planned times to the members that were running. */
const YIELD_MS = 2_000;

@Injectable()
export class ScheduleWorker {
  private readonly logger = new Logger('ClusterSchedule');
  private readonly loop: BackgroundLoop;
  private readonly registered = new Set<string>();
  /** For each job, the mark that this member is waiting for another member to advance. */
  private readonly watched = new Map<string, { readonly mark: number; readonly since: number }>();
  /** For each job whose last claim this member has not won, when it may try again, on the monotonic clock. */
  private readonly retryAt = new Map<string, number>();
  /** On the monotonic clock. */
  private startedAt = 0;

  constructor(
    private readonly jobs: ScheduledJobs,
    private readonly table: ScheduleTable,
    private readonly runner: ScheduleRunner,
    private readonly runtime: ServiceRuntime,
    private readonly cluster: ClusterState,
    loops: BackgroundLoops,
    bus: ClusterBus,
    leases: LeaseNotices,
  ) {
    this.loop = loops.create(() => this.step());
    bus.on(SCHEDULE_CHANGED, () => this.loop.wake());
    leases.onEnded(({ reason }) => reason !== 'released' && this.loop.wake());
    runtime.register((session) => this.work(session));
  }

  private async work(session: Session): Promise<void> {
    this.startedAt = performance.now();
    this.registered.clear();
    this.watched.clear();
    // Aborting a claim at the start of a shutdown could lose its run, so the loop only stops making new ones.
    if (this.jobs.byName.size > 0) await this.loop.run(session.closing);
    await this.runner.drain(session);
  }

  private async step(): Promise<number> {
    if (this.runtime.session === undefined) return Infinity;
    const { now, rows, hasAbandoned } = await this.table.read();
    const readAt = performance.now();
    // Before the claims, because the next run of a job that has crashed a member may crash this one too.
    if (hasAbandoned) await this.runner.markAbandoned();
    let nextMs = POLL_INTERVAL_MS;
    const delayMs = contentionDelayMs(this.cluster);
    for (const job of this.jobs.byName.values()) {
      if (this.runtime.session === undefined) break;
      const row = rows.find(({ name }) => name === job.name);
      const dueMs = await this.advance(job, row, now, readAt - this.startedAt);
      nextMs = Math.min(nextMs, dueMs > 0 ? dueMs + delayMs : 0);
    }
    return nextMs - (performance.now() - readAt);
  }

  /** @returns the milliseconds from `now` until the job needs attention again */
  private async advance(
    job: ScheduledJob,
    row: ScheduleRow | undefined,
    now: number,
    uptimeMs: number,
  ): Promise<number> {
    const { name, timetable, maxLateMs } = job;
    if (job.isDisabled) return Infinity;
    const activeMs = uptimeMs - job.initialDelayMs;
    if (activeMs < 0) return -activeMs;
    // Only once per start, or members with different releases would keep overwriting each other's expression.
    if (row === undefined || !this.registered.has(name)) {
      if (row?.expression !== timetable.expression)
        await this.table.register(name, timetable.expression);
      this.registered.add(name);
      this.warnAboutTimes(job, row?.expression === timetable.expression ? row.mark : now);
      return 0;
    }
    if (row.paused) return Infinity;
    // Runs that must not overlap cannot catch up, because each would be skipped for the one before it.
    const catchUpFrom = Math.ceil(now - (job.overlap ? Math.min(CATCH_UP_MS, activeMs) : 0));
    const decision = decideTick({ timetable, mark: row.mark, now, catchUpFrom, maxLateMs });
    if (decision.kind === 'wait') return decision.until - now;
    const othersCouldCatchUp =
      job.overlap && (decision.missed?.first ?? -Infinity) >= now - CATCH_UP_MS;
    const yieldMs = othersCouldCatchUp ? this.remainingYieldMs(row, uptimeMs) : 0;
    if (yieldMs > 0) return yieldMs;
    const startedAt = performance.now();
    const pauseMs = (this.retryAt.get(name) ?? 0) - startedAt;
    if (pauseMs > 0) return pauseMs;
    let isClaimed = false;
    try {
      isClaimed = await this.runner.claim(job, row.mark, decision);
    } finally {
      // Each claim holds the write lock. If they are slow, those of all members would hold it permanently.
      const endedAt = performance.now();
      const delayMs = isClaimed ? 0 : contentionDelayMs(this.cluster, endedAt - startedAt);
      this.retryAt.set(name, endedAt + delayMs);
    }
    return 0;
  }

  private warnAboutTimes({ name, timetable, needsZone }: ScheduledJob, mark: number): void {
    const job = `The scheduled job "${name}"`;
    if (timetable.next(mark) === Infinity) {
      this.logger.warn(
        `${job} will never run, because "${timetable.expression}" has no future time. Correct the schedule, or set disabled: true in @Cron()`,
      );
    } else if (needsZone(mark)) {
      this.logger.warn(
        `${job} runs in UTC, whereas Nest would use this member's time zone. Set timeZone in @Cron()`,
      );
    }
  }

  /** If the mark stays where it is, no other member is running, and the planned times were missed in an outage. */
  private remainingYieldMs({ name, mark }: ScheduleRow, uptimeMs: number): number {
    const known = this.watched.get(name);
    const since = known?.mark === mark ? known.since : uptimeMs;
    this.watched.set(name, { mark, since });
    return since + YIELD_MS - uptimeMs;
  }
}
