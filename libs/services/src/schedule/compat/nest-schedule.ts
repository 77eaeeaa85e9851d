/**
 * Takes a method over from `@nestjs/schedule`, which does not export its metadata keys. `nest-schedule.spec.ts` checks
 * them. If they change, no metadata is found, and the application fails to start.
 */
import 'reflect-metadata';

const TYPE = 'SCHEDULER_TYPE';
const NAME = 'SCHEDULER_NAME';
const CRON_OPTIONS = 'SCHEDULE_CRON_OPTIONS';
const INTERVAL_OPTIONS = 'SCHEDULE_INTERVAL_OPTIONS';
const TIMEOUT_OPTIONS = 'SCHEDULE_TIMEOUT_OPTIONS';

/** The token of the options of `ScheduleModule.forRoot()`. */
export const NEST_SCHEDULE_OPTIONS = 'SCHEDULE_MODULE_OPTIONS';

export interface NestScheduleSwitches {
  readonly cronJobs?: boolean;
  readonly intervals?: boolean;
}

/** The arguments of `@Cron()`. */
export interface NestCron {
  /** An expression, a `Date`, or a Luxon `DateTime`. */
  readonly cronTime: string | { valueOf(): number };
  readonly timeZone?: string;
  /** In minutes. */
  readonly utcOffset?: number;
  readonly disabled?: boolean;
  readonly waitForCompletion?: boolean;
  readonly initialDelay?: number;
}

export interface NestSchedule {
  readonly name: string | undefined;
  readonly cron: NestCron | undefined;
  readonly intervalMs: number | undefined;
  readonly hasTimeout: boolean;
}

/** Keeps Nest from starting a timer for `method`. The rest of the metadata stays, for other applications in the process. */
export function hideFromNest(method: object): void {
  Reflect.deleteMetadata(TYPE, method);
}

export function nestScheduleOf(method: object): NestSchedule {
  return {
    name: Reflect.getMetadata(NAME, method),
    cron: Reflect.getMetadata(CRON_OPTIONS, method),
    intervalMs: Reflect.getMetadata(INTERVAL_OPTIONS, method)?.timeout,
    hasTimeout: Reflect.hasMetadata(TIMEOUT_OPTIONS, method),
  };
}
