/** The decorator that makes a scheduled method run on one member. */
import type { EntityManager } from 'typeorm';
import { z } from 'zod';
import { MethodKind, type ContextDecorator } from '../common/decorated-methods.js';
import { integer, nameSchema, parse } from '../common/validation.js';
import { hasNestSchedule } from '../common/compat/nest-schedule.js';

/** What a scheduled method receives. */
export interface ScheduledRun {
  /** The planned time. No other run of this job has the same one, so it can serve as a key. */
  readonly scheduledFor: Date;
  /** Aborts if the cluster may have taken this member for dead, or at the end of a shutdown's grace period. */
  readonly signal: AbortSignal;
  /** Greater than the token of every earlier run. */
  readonly fencingToken: number;
  /**
   * Call this in a transaction. If it resolves, the run does not count as interrupted before that transaction ends.
   *
   * @throws ServiceError `LEASE_LOST`, or `MISUSE` outside a transaction
   */
  assertHeld(manager?: EntityManager): Promise<void>;
}

export interface OncePerClusterOptions {
  /** Identifies the job in the cluster. Default: the name given to `@Cron()` or `@Interval()`, or `Class.method`. */
  readonly name?: string;
  /** Whether a run may start while the last one is still running. Default: true, unless `waitForCompletion` is set. */
  readonly overlap?: boolean;
  /** How late a run may start, in milliseconds, at least 1,000. Default 300,000. */
  readonly maxLateMs?: number;
}

export const jobNameSchema = nameSchema(200);

const optionsSchema = z.strictObject({
  name: jobNameSchema.optional(),
  overlap: z.boolean('must be true or false').optional(),
  maxLateMs: integer(1_000, Number.MAX_SAFE_INTEGER).default(300_000),
});
export type JobSettings = z.output<typeof optionsSchema>;

export const SCHEDULED_METHODS = new MethodKind<JobSettings, ScheduledRun>(
  'OncePerCluster',
  'ClusterScheduleModule',
  // As in Nest, an override without a schedule of its own is not scheduled.
  ([override]) => override !== undefined && !hasNestSchedule(override.method),
);

/**
 * Starts a `@Cron()` or `@Interval()` method at most once for each planned time, on any member.
 *
 * @example
 * \@Cron('0 3 * * *', { timeZone: 'Europe/Berlin' })
 * \@OncePerCluster()
 * async cleanUp({ scheduledFor, signal }: ScheduledRun) {}
 */
export function OncePerCluster(
  options: OncePerClusterOptions = {},
): ContextDecorator<ScheduledRun> {
  return SCHEDULED_METHODS.declare(parse(optionsSchema, options, 'options of @OncePerCluster()'));
}
