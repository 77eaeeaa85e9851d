/** The jobs that this member's release declares. */
import { Injectable, type OnModuleInit } from '@nestjs/common';
import { DiscoveryService, ModuleRef } from '@nestjs/core';
import type { DecoratedMethod } from '../common/decorated-methods.js';
import { describeFailure, ServiceError } from '../common/service-error.js';
import { parse } from '../common/validation.js';
import {
  hideFromNest,
  NEST_SCHEDULE_OPTIONS,
  nestScheduleOf,
  type NestSchedule,
  type NestScheduleSwitches,
} from '../common/compat/nest-schedule.js';
import {
  jobNameSchema,
  SCHEDULED_METHODS,
  type JobSettings,
  type ScheduledRun,
} from './once-per-cluster.js';
import {
  cronTimetable,
  dependsOnDefaultZone,
  intervalTimetable,
  type Timetable,
} from './timetable.js';

export interface ScheduledJob {
  readonly name: string;
  readonly timetable: Timetable;
  readonly overlap: boolean;
  readonly maxLateMs: number;
  /** A disabled job runs only on request. */
  readonly isDisabled: boolean;
  /** How long after the database opens this member starts to claim the job. */
  readonly initialDelayMs: number;
  /** Whether Nest would plan other times on this member, because the job has no zone. */
  readonly needsZone: (now: number) => boolean;
  readonly call: (run: ScheduledRun) => Promise<unknown>;
}

type Method = DecoratedMethod<JobSettings, ScheduledRun>;

@Injectable()
export class ScheduledJobs implements OnModuleInit {
  byName: ReadonlyMap<string, ScheduledJob> = new Map();

  constructor(
    private readonly discovery: DiscoveryService,
    private readonly modules: ModuleRef,
  ) {
    hideFromNest(discovery, isOncePerCluster);
  }

  /** @throws ServiceError `MISUSE` if a method has no valid schedule */
  onModuleInit(): void {
    const methods = SCHEDULED_METHODS.find(this.discovery, ({ options, method, label }) =>
      parse(jobNameSchema, options.name ?? (nestScheduleOf(method).name || label), 'job name'),
    );
    const switches = this.switches();
    this.byName = new Map(
      [...methods].map(([name, method]) => [name, jobOf(name, method, switches)]),
    );
  }

  /** `ScheduleModule` is optional, because only its decorators are needed. */
  private switches(): NestScheduleSwitches {
    try {
      return this.modules.get<NestScheduleSwitches>(NEST_SCHEDULE_OPTIONS, { strict: false });
    } catch {
      return { cronJobs: true, intervals: true };
    }
  }
}

function isOncePerCluster(instance: object, key: string): boolean {
  return SCHEDULED_METHODS.isDeclared(instance, key);
}

function jobOf(
  name: string,
  { options, method, label, call }: Method,
  switches: NestScheduleSwitches,
): ScheduledJob {
  const schedule = nestScheduleOf(method);
  const { cron } = schedule;
  try {
    return {
      name,
      call,
      timetable: timetableOf(schedule),
      overlap: options.overlap ?? !cron?.waitForCompletion,
      maxLateMs: options.maxLateMs,
      isDisabled:
        cron === undefined ? !switches.intervals : !switches.cronJobs || Boolean(cron.disabled),
      initialDelayMs: Number(cron?.initialDelay) || 0,
      needsZone: (now) => cron !== undefined && dependsOnDefaultZone(cron, now),
    };
  } catch (cause) {
    throw new ServiceError(
      'MISUSE',
      `@OncePerCluster() cannot schedule ${label}(): ${describeFailure(cause)}`,
      cause,
    );
  }
}

function timetableOf({ cron, intervalMs, hasTimeout }: NestSchedule): Timetable {
  if (hasTimeout) {
    throw new Error(
      '@Timeout() counts from the start of one process. Use @Singleton(), or add a delayed job to the queue',
    );
  }
  if (cron !== undefined && intervalMs === undefined) return cronTimetable(cron);
  if (intervalMs !== undefined && cron === undefined) return intervalTimetable(intervalMs);
  throw new Error('add either @Cron() or @Interval() from @nestjs/schedule 12 to the method');
}
