/** The options of the queue. All durations are in milliseconds. */
import type { EntityManager } from 'typeorm';
import { z } from 'zod';
import {
  integer,
  managerSchema,
  MAX_TIMER_MS,
  nameSchema,
  shutdownGraceSchema,
  signalSchema,
  ttlSchema,
} from '../common/validation.js';
import type { JobState } from './job-info.js';

export interface ClusterQueueOptions {
  /** How long the jobs of a crashed or frozen member wait before another member retries them. Default 60,000. */
  readonly leaseTtlMs?: number;
  /** How long a shutdown waits for running jobs before it aborts their signals. Default 10,000. */
  readonly shutdownGraceMs?: number;
  /** The size limit of a job's data as JSON, in bytes, up to 4 MiB. Default 256 KiB. */
  readonly maxDataBytes?: number;
  /** The size limit of a job's result as JSON, in bytes, up to 4 MiB. Default 64 KiB. */
  readonly maxResultBytes?: number;
  /** How many completed jobs of each name are kept, with their results and without their data. Bound jobs count separately. Default 100. */
  readonly keepCompleted?: number;
  /**
   * How many failed jobs of each name are kept, whatever their age. Bound jobs count separately. Default: all failed jobs
   * are kept for 30 days.
   */
  readonly keepFailed?: number;
}

export interface JobHandlerOptions {
  /** How many jobs of this name each member runs at once. Default 1. */
  readonly concurrency?: number;
  /** How many jobs of this name all members together run at once. Default: no limit. */
  readonly clusterConcurrency?: number;
  /**
   * The most times that a job starts, whatever ends its attempts. With 1, a job runs at most once. Default: 5, not counting
   * the attempts that a graceful shutdown interrupts.
   */
  readonly attempts?: number;
  /** The delay before the first retry. It doubles with each further retry. Default 1,000. */
  readonly backoffMs?: number;
  /** The longest delay before a retry. Default 3,600,000. */
  readonly maxBackoffMs?: number;
  /**
   * An attempt that takes longer fails, and its signal aborts. The handler counts toward the concurrency limits until it
   * returns. Default: no limit.
   */
  readonly timeoutMs?: number;
}

export interface AddJobOptions {
  /** How long the job waits before its first attempt. Default 0. */
  readonly delayMs?: number;
  /** Among waiting jobs of one name, those with a higher priority start first. Default 0. */
  readonly priority?: number;
  /** The job is not added while an unfinished job of this name has the same key. */
  readonly uniqueKey?: string;
  /**
   * What happens if the `uniqueKey` is taken. Default `ignore`.
   *
   * - `ignore`: nothing is added.
   * - `rerun`: if the other job is active, this job waits behind it. At most one job waits for each key.
   * - `replace`: like `rerun`, but a job that is waiting or delayed gets the new data and options.
   */
  readonly onDuplicate?: 'ignore' | 'rerun' | 'replace';
  /** At most one job with this key runs in the cluster, whatever its name. */
  readonly concurrencyKey?: string;
  /**
   * The name of the only member that may run the job. The job waits while that member is offline, and fails if it is
   * removed. A `uniqueKey` then applies to that member's jobs. Default: any member runs the job.
   */
  readonly member?: string;
  /** Overrides the handler's `attempts`. */
  readonly attempts?: number;
  /** The manager of a transaction that was started on a query runner. A `transaction()` callback does not need it. */
  readonly manager?: EntityManager;
}

/** The arguments of one `add()`. */
export interface JobToAdd {
  readonly name: string;
  readonly data?: unknown;
  readonly options?: Omit<AddJobOptions, 'manager'>;
}

export interface WaitForOptions {
  /** Ends the wait, but not the job. */
  readonly signal?: AbortSignal;
}

export interface ListJobsOptions {
  /** Default: all states. */
  readonly state?: JobState;
  /** From 1 to 1,000. Default 100. */
  readonly limit?: number;
}

export type QueueSettings = z.output<typeof queueSettingsSchema>;
export const QUEUE_SETTINGS = 'the settings of the job queue';

const TEN_YEARS_MS = 10 * 366 * 24 * 3_600_000;
const attemptsSchema = integer(1, 1_000_000);

export const jobNameSchema = nameSchema(200);

export const queueSettingsSchema = z.strictObject({
  leaseTtlMs: ttlSchema,
  shutdownGraceMs: shutdownGraceSchema,
  maxDataBytes: integer(1, 4 * 1024 * 1024).default(256 * 1024),
  maxResultBytes: integer(1, 4 * 1024 * 1024).default(64 * 1024),
  keepCompleted: integer(0, 100_000).default(100),
  keepFailed: integer(1, 1_000_000).optional(),
});

export const handlerOptionsSchema = z.strictObject({
  concurrency: integer(1, 10_000).default(1),
  clusterConcurrency: integer(1, 1_000_000).optional(),
  attempts: attemptsSchema.optional(),
  backoffMs: integer(0, TEN_YEARS_MS).default(1_000),
  maxBackoffMs: integer(0, TEN_YEARS_MS).default(3_600_000),
  timeoutMs: integer(1, MAX_TIMER_MS).optional(),
});
export type HandlerSettings = z.output<typeof handlerOptionsSchema> & { readonly name: string };

const MEMBER_RULE = 'must be the name of a member. Omit it to let any member run the job';

const jobOptionsSchema = z
  .strictObject({
    delayMs: z
      .number('must be a number')
      .min(0, 'must not be negative')
      .max(TEN_YEARS_MS, 'must be at most ten years')
      .transform(Math.ceil)
      .default(0),
    priority: integer(-1_000_000, 1_000_000).default(0),
    uniqueKey: nameSchema(500).optional(),
    attempts: attemptsSchema.optional(),
    onDuplicate: z
      .enum(['ignore', 'rerun', 'replace'], 'must be ignore, rerun or replace')
      .optional(),
    concurrencyKey: nameSchema(500).optional(),
    member: z
      .string(MEMBER_RULE)
      .regex(/^\P{C}{1,255}$/u, MEMBER_RULE)
      .optional(),
  })
  .refine(
    ({ onDuplicate, uniqueKey }) => onDuplicate === undefined || uniqueKey !== undefined,
    'onDuplicate needs a uniqueKey',
  );
export type JobSettings = z.output<typeof jobOptionsSchema>;

export const addOptionsSchema = jobOptionsSchema.safeExtend({ manager: managerSchema });
export const addManyOptionsSchema = z.strictObject({ manager: managerSchema });
export const jobToAddSchema = z.strictObject({
  name: jobNameSchema,
  data: z.unknown().optional(),
  options: jobOptionsSchema.prefault({}),
});
export const waitForOptionsSchema = z.strictObject({ signal: signalSchema });

export const clearedStateSchema = z.enum(
  ['delayed', 'waiting', 'completed', 'failed', 'canceled'],
  'must be delayed, waiting, completed, failed or canceled',
);

export const listOptionsSchema = z.strictObject({
  state: z
    .enum(
      ['delayed', 'waiting', 'active', 'completed', 'failed'],
      'must be delayed, waiting, active, completed or failed',
    )
    .optional(),
  limit: integer(1, 1_000).default(100),
});
