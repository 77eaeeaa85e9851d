/**
 * Takes a method over from `@nestjs/schedule`, which does not export its metadata keys. `nest-schedule.spec.ts` checks
 * them. If they change, no metadata is found, and the application fails to start.
 */
import 'reflect-metadata';
import type { DiscoveryService } from '@nestjs/core';
import { ServiceError } from '../service-error.js';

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

/** The prototype of Nest's `ScheduleExplorer`. It is not imported, because the package is an optional peer. */
interface Explorer {
  /** `instance` is the value of any provider, which can be a primitive. */
  lookupSchedulers(instance: unknown, key: string): unknown;
}

const filteredExplorers = new WeakSet<Explorer>();

/**
 * Keeps Nest from starting timers for some methods, in all applications of the process. Call it before the
 * `onModuleInit` hooks. It filters Nest's own search, because the class of a factory's instance is not known earlier.
 */
export function hideFromNest(
  discovery: DiscoveryService,
  isHidden: (instance: object, key: string) => boolean,
): void {
  const providers = discovery.getProviders();
  const explorers: Explorer[] = providers
    .map(({ metatype }) => metatype?.prototype)
    .filter((prototype) => typeof prototype?.lookupSchedulers === 'function');
  if (explorers.length === 0 && providers.some(({ token }) => token === NEST_SCHEDULE_OPTIONS)) {
    throw new ServiceError(
      'MISUSE',
      'This version of @nestjs/schedule lacks ScheduleExplorer.lookupSchedulers(). Install version 12.0, or upgrade @microcluster/services',
    );
  }
  for (const explorer of explorers) {
    if (filteredExplorers.has(explorer)) continue;
    filteredExplorers.add(explorer);
    const { lookupSchedulers } = explorer;
    explorer.lookupSchedulers = function (instance, key) {
      return isHidden(Object(instance), key)
        ? undefined
        : lookupSchedulers.call(this, instance, key);
    };
  }
}

/** Whether the method has `@Cron()`, `@Interval()` or `@Timeout()`. */
export function hasNestSchedule(method: object): boolean {
  return Reflect.hasMetadata(TYPE, method);
}

export function nestScheduleOf(method: object): NestSchedule {
  return {
    name: Reflect.getMetadata(NAME, method),
    cron: Reflect.getMetadata(CRON_OPTIONS, method),
    intervalMs: Reflect.getMetadata(INTERVAL_OPTIONS, method)?.timeout,
    hasTimeout: Reflect.hasMetadata(TIMEOUT_OPTIONS, method),
  };
}
