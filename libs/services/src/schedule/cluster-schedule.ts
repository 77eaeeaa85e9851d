/** Inspects and controls the scheduled jobs of the whole cluster. */
import { ClusterBus, ClusterState } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { ServiceDatabase, shuttingDown } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { integer, parse } from '../common/validation.js';
import { jobNameSchema } from './once-per-cluster.js';
import { ScheduleRunner } from './schedule-runner.js';
import { ScheduleTable, type RunInfo, type ScheduleRow } from './schedule-table.js';
import { SCHEDULE_CHANGED } from './schedule-worker.js';
import { ScheduledJobs } from './scheduled-jobs.js';
import { endOfPeriodAt, periodsUntil, withoutPeriods } from './started-periods.js';

export interface ScheduledJobInfo {
  readonly name: string;
  readonly schedule: string;
  /** `unknown` means that this member's release does not have the job. */
  readonly state: 'active' | 'paused' | 'disabled' | 'unknown';
  /** The next planned time of an active job. */
  readonly next: Date | null;
  /** How long the job waits, because a clock that was ahead has already started its next times. Normally 0. */
  readonly aheadMs: number;
  /** The newest history entry. */
  readonly last: RunInfo | null;
}

/** Use it in place of Nest's `SchedulerRegistry`, which affects only one process and does not list these jobs. */
@Injectable()
export class ClusterSchedule {
  /** @internal */
  constructor(
    private readonly jobs: ScheduledJobs,
    private readonly table: ScheduleTable,
    private readonly runner: ScheduleRunner,
    private readonly database: ServiceDatabase,
    private readonly runtime: ServiceRuntime,
    private readonly bus: ClusterBus,
    private readonly cluster: ClusterState,
  ) {}

  /** The jobs of this release, and those that other releases have registered, by name. */
  async list(): Promise<ScheduledJobInfo[]> {
    const { now, rows } = await this.table.read();
    const names = new Set([...this.jobs.byName.keys(), ...rows.map(({ name }) => name)]);
    return Promise.all(
      [...names].toSorted().map((name) =>
        this.describe(
          name,
          rows.find((row) => row.name === name),
          now,
        ),
      ),
    );
  }

  /** A job's history, newest first. @throws ServiceError `NOT_FOUND` */
  async runs(name: string, limit = 100): Promise<RunInfo[]> {
    await this.require(name);
    return this.table.runs(name, parse(integer(1, 100_000), limit, 'limit'));
  }

  /** Stops all members from starting the job. A current run finishes. @throws ServiceError `NOT_FOUND` */
  async pause(name: string): Promise<void> {
    const row = await this.require(name);
    const job = this.jobs.byName.get(name);
    if (row === undefined && job !== undefined)
      await this.table.register(name, job.timetable.expression);
    await this.table.pause(name);
  }

  /** Continues with the next planned time. @throws ServiceError `NOT_FOUND` */
  async resume(name: string): Promise<void> {
    await this.require(name);
    await this.table.resume(name);
    this.bus.emit(SCHEDULE_CHANGED);
  }

  /**
   * Starts an extra run on this member, even if the job is paused or disabled. Resolves when the run has started.
   *
   * @throws ServiceError `NOT_FOUND`, `CONFLICT` on a witness or if the run must not overlap another, or `MISUSE` inside
   * a transaction
   */
  async runNow(name: string): Promise<void> {
    const job = this.jobs.byName.get(parse(jobNameSchema, name, 'job name'));
    if (job === undefined) throw notFound(name);
    if (this.cluster.isWitness) {
      throw new ServiceError(
        'CONFLICT',
        `This member is a witness, and runs no jobs; start "${name}" on another member`,
      );
    }
    if (this.database.isInTransaction()) {
      throw new ServiceError(
        'MISUSE',
        'runNow() cannot run inside a transaction, because a rollback cannot undo the run',
      );
    }
    const { now } = await this.table.read();
    if (this.runtime.isOpen && this.runtime.session === undefined) throw shuttingDown();
    await this.runner.startManually(job, now);
  }

  /**
   * Lets a job continue from now after a wrong clock has made it run future times. Those times will run again.
   *
   * @returns false if the job was not ahead
   */
  async reset(name: string): Promise<boolean> {
    await this.require(name);
    const isReset = await this.database.transaction(async () => {
      const { now, rows } = await this.table.read();
      const row = rows.find((candidate) => candidate.name === name);
      if (row === undefined || Math.max(row.lastClaimedTime, ...row.periods.flat()) <= now)
        return false;
      await this.table.storePeriods(name, periodsUntil(row.periods, now));
      return this.table.rewind(name, row.lastClaimedTime, Math.min(row.lastClaimedTime, now));
    });
    this.bus.emit(SCHEDULE_CHANGED);
    return isReset;
  }

  /** Deletes the state and the history of a job that this release no longer has. @throws ServiceError */
  async remove(name: string): Promise<void> {
    await this.require(name);
    if (this.jobs.byName.has(name)) {
      throw new ServiceError(
        'CONFLICT',
        `This release still has the job "${name}"; pause it instead`,
      );
    }
    await this.table.remove(name);
  }

  private async describe(
    name: string,
    row: ScheduleRow | undefined,
    now: number,
  ): Promise<ScheduledJobInfo> {
    const job = this.jobs.byName.get(name);
    const [last = null] = await this.table.runs(name, 1);
    const periods = row?.periods ?? [];
    const waitsUntil = Math.max(row?.lastClaimedTime ?? now, endOfPeriodAt(periods, now) ?? now);
    let state: ScheduledJobInfo['state'] = row?.paused === true ? 'paused' : 'active';
    if (job?.isDisabled !== false) state = job === undefined ? 'unknown' : 'disabled';
    const next =
      state === 'active' && job !== undefined
        ? withoutPeriods(job.timetable, periods).next(waitsUntil)
        : Infinity;
    return {
      name,
      schedule: job?.timetable.expression ?? row?.expression ?? '',
      state,
      next: next === Infinity ? null : new Date(next),
      aheadMs: waitsUntil - now,
      last,
    };
  }

  private async require(name: string): Promise<ScheduleRow | undefined> {
    parse(jobNameSchema, name, 'job name');
    const row = (await this.table.read()).rows.find((candidate) => candidate.name === name);
    if (row === undefined && !this.jobs.byName.has(name)) throw notFound(name);
    return row;
  }
}

function notFound(name: string): ServiceError {
  return new ServiceError(
    'NOT_FOUND',
    `This member has no scheduled job "${name}"; see microctl jobs list`,
  );
}
