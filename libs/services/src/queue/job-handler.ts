/** The decorator for methods that process jobs. */
import { backoffDelay } from '@microcluster/nest/timers';
import type { EntityManager } from 'typeorm';
import { MethodKind, type ContextDecorator } from '../common/decorated-methods.js';
import { parse } from '../common/validation.js';
import {
  handlerOptionsSchema,
  jobNameSchema,
  type HandlerSettings,
  type JobHandlerOptions,
} from './queue-options.js';

/** One attempt at a job. */
export interface Job<Data = unknown> {
  /** The same for every attempt, so it can serve as an idempotency key. */
  readonly id: string;
  readonly name: string;
  readonly data: Data;
  /** Counts from 1. */
  readonly attempt: number;
  /**
   * Aborts if the job is canceled, if another member may have taken over, after a restore, after `timeoutMs`, or at the
   * end of a shutdown's grace period.
   */
  readonly signal: AbortSignal;
  /**
   * Call this in a transaction. If it resolves, no other member can retry the job before that transaction ends.
   *
   * @throws the reason of `signal`; ServiceError `LEASE_LOST`, or `MISUSE` outside a transaction
   */
  assertHeld(manager?: EntityManager): Promise<void>;
  /** Optional, so that a test can build a `Job` without it. To call it, declare the parameter as {@link RunningJob}. */
  progress?(value: unknown): void;
}

/** The job that every handler receives. */
export interface RunningJob<Data = unknown> extends Job<Data> {
  /**
   * Reports up to 4 KiB of JSON. All members see the latest value within about a second.
   *
   * @throws ServiceError `INVALID_ARGUMENT` or `TOO_LARGE`
   */
  progress(value: unknown): void;
}

/** Throw this from a handler to fail the job without further attempts. */
export class UnrecoverableError extends Error {
  override readonly name = 'UnrecoverableError';
}

export const CANCELED = 'The job was canceled';

/** The error of a job whose member is gone. After a restore, a member of another cluster can have the same name. */
export function memberRemoved(member: string): string {
  return `The job's member ${member} was removed from the cluster, or replaced by another machine`;
}

/** `waitFor()` rejects with this if the job has failed. It is also the `reason` of a canceled job's signal. */
export class JobFailedError extends Error {
  override readonly name = 'JobFailedError';

  constructor(
    readonly jobId: string,
    message: string,
    readonly canceled: boolean,
  ) {
    super(message);
  }
}

export const JOB_HANDLERS = new MethodKind<HandlerSettings, RunningJob>(
  'JobHandler',
  'ClusterQueueModule',
);

/**
 * Calls the method for each job of this name. Its return value is the job's result. If it throws, the job is retried.
 *
 * @example
 * \@JobHandler('send-invoice', { concurrency: 4 })
 * async send({ data, signal }: Job<{ invoiceId: number }>) {
 *   await sendInvoice(data.invoiceId, signal);
 * }
 */
export function JobHandler(
  name: string,
  options: JobHandlerOptions = {},
): ContextDecorator<RunningJob<never>> {
  return JOB_HANDLERS.declare({
    name: parse(jobNameSchema, name, 'job name'),
    ...parse(handlerOptionsSchema, options, 'options of @JobHandler()'),
  });
}

/**
 * The delay before the retry that follows `attempt`. Up to a quarter is added, so that jobs which failed together do not
 * all retry together.
 *
 * @param random from 0 to 1
 */
export function retryDelayMs(
  { backoffMs, maxBackoffMs }: Pick<HandlerSettings, 'backoffMs' | 'maxBackoffMs'>,
  attempt: number,
  random: number,
): number {
  return Math.round(backoffDelay(backoffMs * (1 + random / 4), maxBackoffMs, attempt - 1));
}
