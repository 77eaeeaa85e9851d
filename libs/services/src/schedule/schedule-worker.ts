/** Waits for the next planned time on every member. It reads the time from the database, not from its own clock. */
import { ClusterBus, ClusterState } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Injectable, Logger } from '@nestjs/common';
import { BackgroundLoops, POLL_INTERVAL_MS, type ServiceLoop } from '../common/background-loops.js';
import { JitteredDelay } from '../common/contention.js';
import { ServiceRuntime, type Session } from '../common/service-runtime.js';
import { LeaseNotices } from '../leases/lease-notices.js';
import { decideTick } from './decide-tick.js';
import { ScheduleRunner } from './schedule-runner.js';
import { ScheduleTable, type ScheduleRow } from './schedule-table.js';
import { ScheduledJobs, type ScheduledJob } from './scheduled-jobs.js';
import { rewoundMark, withoutPeriods } from './started-periods.js';

/** Sent when an operator has changed a job. */
export const SCHEDULE_CHANGED = 'services.schedule-changed';

/** A running member starts every planned time that is at most this late. That covers an election, but not an outage. */
const CATCH_UP_MS = 30_000;
/** How long a member that has just started leaves recent planned times to the members that were running. */
const YIELD_MS = 2_000;

@Injectable()
export class ScheduleWorker {
  private readonly logger = new Logger('ClusterSchedule');
  private readonly loop: ServiceLoop;
  private readonly registered = new Set<string>();
  /** For each job, the mark that this member is waiting for another member to advance. */
  private readonly watched = new Map<
    string,
    { readonly lastClaimedTime: number; readonly since: number }
  >();
  private readonly deferredClaims = new Map<string, JitteredDelay>();
  private readonly deferredAbandoned: JitteredDelay;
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
    this.deferredAbandoned = new JitteredDelay(cluster);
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
    if (this.jobs.byName.size > 0 && !this.cluster.isWitness) await this.loop.run(session.closing);
    await this.runner.drain(session);
  }

  private async step(): Promise<number> {
    if (this.runtime.session === undefined) return Infinity;
    const { now, rows, abandonedId } = await this.table.read();
    const readAt = performance.now();
    // Do this before the claims, because the next run of a job that has crashed a member may crash this one too.
    if (abandonedId !== null) {
      const isFirst = rows.some((row) => this.hasRunLast(row));
      const deferredMs = isFirst ? 0 : this.deferredAbandoned.remainingMs(abandonedId, readAt);
      if (deferredMs > 0) return Math.min(deferredMs, POLL_INTERVAL_MS);
      await this.runner.markAbandoned();
    }
    let nextMs = POLL_INTERVAL_MS;
    for (const job of this.jobs.byName.values()) {
      if (this.runtime.session === undefined) break;
      const row = rows.find(({ name }) => name === job.name);
      nextMs = Math.min(nextMs, await this.advance(job, row, now, readAt));
    }
    return nextMs - (performance.now() - readAt);
  }

  /** @returns the milliseconds from `now` until the job needs attention again */
  private async advance(
    job: ScheduledJob,
    row: ScheduleRow | undefined,
    now: number,
    readAt: number,
  ): Promise<number> {
    const { name, timetable, maxLateMs } = job;
    const uptimeMs = readAt - this.startedAt;
    if (job.isDisabled) return Infinity;
    const activeMs = uptimeMs - job.initialDelayMs;
    if (activeMs < 0) return -activeMs;
    // Register only once per start, or members with different releases would keep overwriting each other's expression.
    if (row === undefined || !this.registered.has(name)) {
      if (row?.expression !== timetable.expression)
        await this.table.register(name, timetable.expression);
      this.registered.add(name);
      this.warnAboutTimes(
        job,
        row?.expression === timetable.expression ? row.lastClaimedTime : now,
      );
      return 0;
    }
    if (row.paused) return Infinity;
    const rewound = rewoundMark(row.periods, row.lastClaimedTime, now);
    if (rewound !== undefined) {
      if (await this.table.rewind(name, row.lastClaimedTime, rewound))
        this.logger.warn(
          `The scheduled job "${name}" continues from an earlier time, because the clock has gone back`,
        );
      return 0;
    }
    // Runs that must not overlap cannot catch up, because each would be skipped for the one before it.
    const catchUpFrom = Math.ceil(now - (job.overlap ? Math.min(CATCH_UP_MS, activeMs) : 0));
    const decision = decideTick({
      timetable: withoutPeriods(timetable, row.periods),
      lastClaimedTime: row.lastClaimedTime,
      now,
      catchUpFrom,
      maxLateMs,
    });
    if (decision.kind === 'wait') return this.untilTurnMs(row, readAt, decision.until - now);
    const othersCouldCatchUp =
      job.overlap && (decision.missed?.first ?? -Infinity) >= now - CATCH_UP_MS;
    const yieldMs = othersCouldCatchUp ? this.remainingYieldMs(row, uptimeMs) : 0;
    if (yieldMs > 0) return yieldMs;
    const turnMs = this.untilTurnMs(row, readAt, 0);
    if (turnMs === 0) await this.runner.claim(job, row, decision);
    return turnMs;
  }

  /** The member that has run a job last claims its next time first. The others follow only if it does not. */
  private untilTurnMs(row: ScheduleRow, readAt: number, dueInMs: number): number {
    if (this.hasRunLast(row)) return dueInMs;
    const delay = this.deferredClaims.get(row.name) ?? new JitteredDelay(this.cluster);
    this.deferredClaims.set(row.name, delay);
    return delay.remainingMs(row.lastClaimedTime, readAt, dueInMs);
  }

  private hasRunLast({ lastMember }: ScheduleRow): boolean {
    return lastMember === this.cluster.name;
  }

  private warnAboutTimes(
    { name, timetable, needsZone }: ScheduledJob,
    lastClaimedTime: number,
  ): void {
    const job = `The scheduled job "${name}"`;
    if (timetable.next(lastClaimedTime) === Infinity) {
      this.logger.warn(
        `${job} will never run, because "${timetable.expression}" has no future time. Correct the schedule, or set disabled: true in @Cron()`,
      );
    } else if (needsZone(lastClaimedTime)) {
      this.logger.warn(
        `${job} runs in UTC, whereas Nest would use this member's time zone. Set timeZone in @Cron()`,
      );
    }
  }

  /** If the mark stays where it is, no other member is running, and the planned times were missed in an outage. */
  private remainingYieldMs({ name, lastClaimedTime }: ScheduleRow, uptimeMs: number): number {
    const known = this.watched.get(name);
    const since = known?.lastClaimedTime === lastClaimedTime ? known.since : uptimeMs;
    this.watched.set(name, { lastClaimedTime, since });
    return since + YIELD_MS - uptimeMs;
  }
}
