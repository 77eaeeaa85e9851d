/** Claims a planned time, runs the method, and records the outcome. */
import { ClusterEvents, ClusterState, LocalWrites } from '@microcluster/nest';
import { inRootContext } from '@microcluster/nest/timers';
import { Inject, Injectable, Logger } from '@nestjs/common';
import type { Counter } from 'prom-client';
import { BackgroundLoops } from '../common/background-loops.js';
import { CLEANUP_TIMEOUT_MS, RunningTasks } from '../common/running-tasks.js';
import { ServiceDatabase } from '../common/service-database.js';
import { describeFailure, ServiceError, stackOf } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import type { Session } from '../common/service-runtime.js';
import { inNewTrace } from '../common/traces.js';
import type { Lease } from '../leases/lease.js';
import { Leases } from '../leases/leases.js';
import { describeMissed, type TickDecision } from './decide-tick.js';
import { SCHEDULE_SETTINGS, type ScheduleSettings } from './schedule-options.js';
import { ScheduleTable, type RunOutcome, type ScheduleRow } from './schedule-table.js';
import type { ScheduledJob } from './scheduled-jobs.js';
import { withStart } from './started-periods.js';

@Injectable()
export class ScheduleRunner {
  private readonly logger = new Logger('ClusterSchedule');
  private readonly tasks = new RunningTasks();
  /** The lease and the job's name of each run whose outcome is not recorded yet. */
  private readonly unrecorded = new Map<Lease, string>();
  private readonly runs: Counter<'name' | 'outcome'>;

  constructor(
    @Inject(SCHEDULE_SETTINGS) private readonly settings: ScheduleSettings,
    private readonly table: ScheduleTable,
    private readonly leases: Leases,
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
    private readonly events: ClusterEvents,
    private readonly loops: BackgroundLoops,
    private readonly writes: LocalWrites,
    metrics: ServiceMetrics,
  ) {
    this.runs = metrics.counter({
      name: 'microcluster_schedule_runs_total',
      help: 'Outcomes of scheduled jobs that this member has recorded: finished, failed, interrupted, missed or skipped.',
      labelNames: ['name', 'outcome'],
    });
  }

  /** Claims a planned time and starts its run, unless another member is faster. The history changes in the same commit. */
  async claim(
    job: ScheduledJob,
    { lastClaimedTime, periods }: ScheduleRow,
    { time, shouldRun, missed }: TickDecision & { kind: 'claim' },
  ): Promise<void> {
    const { name } = job;
    const member = this.cluster.name;
    let isClaimed = false;
    const lease = await this.leases.acquireInTransaction(
      'schedule',
      this.settings.leaseTtlMs,
      async (insertLease) => {
        isClaimed = await this.table.advance(name, lastClaimedTime, time);
        if (!isClaimed) return;
        await this.table.storePeriods(
          name,
          shouldRun ? withStart(periods, job.timetable, time) : periods,
        );
        if (missed !== undefined) {
          await this.table.addRun({
            name,
            member,
            scheduledFor: missed.first,
            outcome: 'missed',
            detail: describeMissed(missed),
          });
        }
        if (shouldRun) {
          const run = { name, member, scheduledFor: time };
          if (await this.wouldOverlap(job)) await this.table.addRun({ ...run, outcome: 'skipped' });
          else await this.table.addRun({ ...run, outcome: 'running', lease: await insertLease() });
        }
        await this.table.prune(name, this.settings.keepRuns);
      },
    );
    if (isClaimed && missed !== undefined)
      this.report(name, 'missed', `has missed ${describeMissed(missed)}`, missed.count);
    if (lease !== undefined) this.start(job, time, lease);
    else if (isClaimed && shouldRun) this.runs.inc({ name, outcome: 'skipped' });
  }

  /** Starts an extra run, which does not affect the planned times. @throws ServiceError `CONFLICT` if it would overlap */
  async startManually(job: ScheduledJob, now: number): Promise<void> {
    const { name } = job;
    const lease = await this.leases.acquireInTransaction(
      'schedule',
      this.settings.leaseTtlMs,
      async (insertLease) => {
        if (await this.wouldOverlap(job)) return;
        const run = { name, member: this.cluster.name, scheduledFor: now, manual: true };
        await this.table.addRun({ ...run, outcome: 'running', lease: await insertLease() });
        await this.table.prune(name, this.settings.keepRuns);
      },
    );
    if (lease === undefined) {
      throw new ServiceError(
        'CONFLICT',
        `The job "${name}" is running, and must not overlap; try again later`,
      );
    }
    this.start(job, now, lease);
  }

  /** Records the runs of members that have crashed or are cut off. */
  async markAbandoned(): Promise<void> {
    for (const { name, member } of await this.table.markAbandoned()) {
      this.report(name, 'interrupted', `was interrupted, because ${member} lost its lease`);
    }
  }

  /** Waits for the runs at shutdown, and records those that ignore their signal as interrupted. */
  async drain(session: Session): Promise<void> {
    await this.tasks.drain(session, this.settings.shutdownGraceMs);
    const record = () =>
      Promise.all(
        [...this.unrecorded].map(([lease, name]) =>
          this.finish(name, lease, 'interrupted', 'The member shut down'),
        ),
      );
    await this.database.bounded(record, session.closed, CLEANUP_TIMEOUT_MS).catch(() => undefined);
  }

  private async wouldOverlap({ name, overlap }: ScheduledJob): Promise<boolean> {
    return !overlap && (await this.table.isRunning(name));
  }

  private start(job: ScheduledJob, time: number, lease: Lease): void {
    this.unrecorded.set(lease, job.name);
    void inRootContext(() =>
      this.tasks.run([lease.signal], async (signal) => {
        const [outcome, detail] = await this.call(job, time, lease, signal);
        // Keep the lease until the outcome is stored, or other members would record an interruption.
        await this.loops.untilDone(
          () => this.finish(job.name, lease, outcome, detail),
          lease.signal,
        );
        this.unrecorded.delete(lease);
        await this.leases.release(lease);
      }),
    );
  }

  private async call(
    { name, call }: ScheduledJob,
    time: number,
    lease: Lease,
    signal: AbortSignal,
  ): Promise<[RunOutcome, string | null]> {
    try {
      signal.throwIfAborted();
      const run = (): Promise<unknown> =>
        call({
          scheduledFor: new Date(time),
          signal,
          fencingToken: lease.token,
          assertHeld: (manager) => this.leases.assertHeld(lease, manager),
        });
      await inNewTrace(`schedule ${name}`, {}, () =>
        this.writes.label(`the scheduled job "${name}"`, run),
      );
      // A run whose lease was lost is counted by the member that finds it.
      if (lease.isHeld) this.runs.inc({ name, outcome: 'finished' });
      return ['finished', null];
    } catch (error) {
      if (!signal.aborted) {
        this.report(name, 'failed', `failed: ${describeFailure(error)}`, 1, stackOf(error));
        return ['failed', describeFailure(error)];
      }
      return ['interrupted', describeFailure(signal.reason)];
    }
  }

  /** The member that records an interruption reports it, so it is reported once. */
  private async finish(
    name: string,
    lease: Lease,
    outcome: RunOutcome,
    detail: string | null,
  ): Promise<void> {
    const isRecorded = await this.table.finishRun(lease.token, outcome, detail);
    if (isRecorded && outcome === 'interrupted')
      this.report(name, outcome, 'was interrupted by the shutdown');
  }

  private report(name: string, outcome: RunOutcome, what: string, count = 1, stack?: string): void {
    const message = `The scheduled job "${name}" ${what}`;
    this.runs.inc({ name, outcome }, count);
    if (outcome === 'failed') this.logger.error(message, stack);
    else this.logger.warn(message);
    this.events.publish({
      feature: 'schedule',
      name: `run-${outcome}`,
      message,
      data: { job: name },
    });
  }
}
