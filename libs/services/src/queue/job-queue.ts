/** Adds, inspects and manages jobs. */
import { Inject, Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { POLL_INTERVAL_MS } from '../common/background-loops.js';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { nameSchema, parse } from '../common/validation.js';
import { serialize } from './job-data.js';
import { JobFailedError, memberRemoved } from './job-handler.js';
import { JobHistory } from './job-history.js';
import { newJobId } from './job-id.js';
import {
  selection,
  type JobDetails,
  type JobInfo,
  type JobState,
  type QueueSummary,
} from './job-info.js';
import { JobInserts, type NewJob } from './job-inserts.js';
import { JobRunner } from './job-runner.js';
import { JobTable } from './job-table.js';
import { JobWaiters } from './job-waiters.js';
import { QueueNotices } from './queue-notices.js';
import {
  addManyOptionsSchema,
  addOptionsSchema,
  clearedStateSchema,
  jobNameSchema,
  jobToAddSchema,
  listOptionsSchema,
  QUEUE_SETTINGS,
  waitForOptionsSchema,
  type AddJobOptions,
  type JobSettings,
  type JobToAdd,
  type ListJobsOptions,
  type QueueSettings,
  type WaitForOptions,
} from './queue-options.js';

export interface AddedJob {
  readonly id: string;
  /** True if no new job was added. `id` is then the unfinished job with the same `uniqueKey`, which was kept or replaced. */
  readonly isDuplicate: boolean;
}

const idSchema = nameSchema(100);
/** The limits of one `addMany()`, which holds the write lock until it has inserted all jobs. */
const MAX_JOBS = 10_000;
const MAX_TOTAL_BYTES = 16 * 1024 * 1024;

/**
 * Adds and manages the jobs that {@link JobHandler} methods process. Import `ClusterQueueModule` to inject it.
 *
 * @example
 * await dataSource.transaction(async (manager) => {
 *   const invoice = await manager.save(draft);
 *   await queue.add('send-invoice', { invoiceId: invoice.id });
 * });
 */
@Injectable()
export class JobQueue {
  /** @internal */
  constructor(
    @Inject(QUEUE_SETTINGS) private readonly settings: QueueSettings,
    private readonly table: JobTable,
    private readonly database: ServiceDatabase,
    private readonly notices: QueueNotices,
    private readonly runner: JobRunner,
    private readonly inserts: JobInserts,
    private readonly waiters: JobWaiters,
    private readonly history: JobHistory,
  ) {}

  /**
   * Adds a job. Inside a transaction, the job exists only if that transaction commits.
   *
   * @param data anything that survives `JSON.stringify()`. A date arrives as a string.
   * @throws ServiceError `INVALID_ARGUMENT`, also if `member` is unknown or a witness; `TOO_LARGE`; the database's error
   */
  async add(name: string, data?: unknown, options: AddJobOptions = {}): Promise<AddedJob> {
    const { manager, ...settings } = parse(addOptionsSchema, options, 'options of add()');
    const job = this.newJob(parseName(name), data, settings);
    const duplicates = await this.inserts.insert([job], manager);
    this.announceAdded([job], manager);
    return toAddedJob(job, duplicates);
  }

  /**
   * Adds up to 10,000 jobs with up to 16 MiB of data in one commit, or none of them.
   *
   * @returns the result of each job, in order
   * @throws the errors of {@link add}
   */
  async addMany(
    jobs: readonly JobToAdd[],
    options: Pick<AddJobOptions, 'manager'> = {},
  ): Promise<AddedJob[]> {
    if (!Array.isArray(jobs))
      throw new ServiceError(
        'INVALID_ARGUMENT',
        'addMany() needs an array of { name, data, options }',
      );
    const { manager } = parse(addManyOptionsSchema, options, 'options of addMany()');
    let bytes = 0;
    const newJobs = Array.from(jobs, (entry, at) => {
      const { name, data, options: settings } = parse(jobToAddSchema, entry, `job at index ${at}`);
      const job = this.newJob(name, data, settings);
      bytes += Buffer.byteLength(job.data ?? '');
      if (jobs.length <= MAX_JOBS && bytes <= MAX_TOTAL_BYTES) return job;
      throw new ServiceError(
        'TOO_LARGE',
        `addMany() accepts up to ${MAX_JOBS} jobs with ${MAX_TOTAL_BYTES} bytes of data. Call it several times, in a transaction if necessary`,
      );
    });
    const duplicates = await this.inserts.insert(newJobs, manager);
    this.announceAdded(newJobs, manager);
    return newJobs.map((job) => toAddedJob(job, duplicates));
  }

  /**
   * Returns the job's result when it has completed, on whichever member. The wait continues through retries and
   * failovers, and keeps the job from leaving the history.
   *
   * @throws JobFailedError; the reason of `signal`; ServiceError `NOT_FOUND`, `SHUTTING_DOWN`, `MISUSE` in a
   * transaction, and `TOO_LARGE` or `INVALID_ARGUMENT` if the job has completed but its result could not be stored
   */
  async waitFor<Result = unknown>(id: string, options: WaitForOptions = {}): Promise<Result> {
    const { signal } = parse(waitForOptionsSchema, options, 'options of waitFor()');
    if (this.database.isInTransaction()) {
      throw new ServiceError(
        'MISUSE',
        'A transaction cannot see a job finish. Call waitFor() after the commit',
      );
    }
    const job = await this.waiters.wait(parseId(id), signal);
    if (job === undefined) throw notFound(id);
    const { state, error, canceled = false, result, resultError } = job;
    if (state === 'failed') throw new JobFailedError(id, error ?? '', canceled);
    if (resultError)
      throw new ServiceError(
        resultError.code,
        `The job ${id} has completed without a result. ${resultError.message}`,
      );
    return result as Result;
  }

  /**
   * Ends a job as `failed`, without a retry. If it is running, its signal aborts, and it ends when its handler returns.
   * Canceling a job twice is harmless.
   *
   * @throws ServiceError `NOT_FOUND`, or `CONFLICT` if the job has finished
   */
  async cancel(id: string): Promise<void> {
    const job = await this.table.cancel(parseId(id));
    if (job === undefined) throw notFound(id);
    if (!job.canceled)
      throw new ServiceError(
        'CONFLICT',
        `The job ${id} has ${job.state}. Only an unfinished job can be canceled`,
      );
    this.history.pruneSoon(job.name, 'failed');
    this.announceEnded([id]);
  }

  /** Returns `undefined` if the job does not exist or has left the history. */
  async get(id: string): Promise<JobDetails | undefined> {
    return this.table.get(parseId(id));
  }

  /** The jobs of one name, newest first. A retry after an error counts as new. */
  async list(name: string, options: ListJobsOptions = {}): Promise<JobInfo[]> {
    const { state, limit } = parse(listOptionsSchema, options, 'options of list()');
    return this.table.list(parseName(name), state, limit);
  }

  /** The number of jobs in each state, for every name that has jobs or a handler on this member. */
  summaries(): Promise<QueueSummary[]> {
    return this.table.summaries(this.runner.names);
  }

  /** Keeps all members from starting jobs of this name. Running jobs finish, and new ones can still be added. */
  async pause(name: string): Promise<void> {
    await this.table.setPaused(parseName(name), true);
  }

  async resume(name: string): Promise<void> {
    await this.table.setPaused(parseName(name), false);
    this.announce();
  }

  /** Gives a failed job all its attempts again. @throws ServiceError `NOT_FOUND` or `CONFLICT` */
  async retry(id: string): Promise<void> {
    if (!(await this.table.retry(parseId(id)))) {
      const { state, uniqueKey, member } = await this.require(id);
      if (state === 'failed' && (await this.table.isOrphaned(id))) {
        throw new ServiceError(
          'CONFLICT',
          `The job ${id} cannot be retried. ${memberRemoved(member ?? '')}. Add a new job instead`,
        );
      }
      throw new ServiceError(
        'CONFLICT',
        state === 'failed'
          ? `The job ${id} cannot be retried until the other job with the key "${uniqueKey}" has finished`
          : `The job ${id} is ${state}. Only a failed job can be retried`,
      );
    }
    this.announce();
  }

  /**
   * Retries all failed jobs of a name, except those that were canceled, whose unique key is taken, or whose member was
   * removed.
   *
   * @returns their number
   */
  async retryFailed(name: string): Promise<number> {
    const count = await this.table.retryFailed(parseName(name));
    this.announce();
    return count;
  }

  /** Ends the delay of a job. @throws ServiceError `NOT_FOUND` or `CONFLICT` */
  async runNow(id: string): Promise<void> {
    if (!(await this.table.endDelay(parseId(id)))) {
      const { state } = await this.require(id);
      throw new ServiceError(
        'CONFLICT',
        `The job ${id} is ${state}. Only a delayed job can be started early`,
      );
    }
    this.announce();
  }

  /** Deletes a job that is not running. @throws ServiceError `NOT_FOUND` or `CONFLICT` */
  async remove(id: string): Promise<void> {
    if (await this.table.remove(parseId(id))) return this.announceEnded([id]);
    await this.require(id);
    throw new ServiceError('CONFLICT', `The job ${id} is running. Cancel it first`);
  }

  /**
   * Deletes all jobs of one name and state. `failed` includes the canceled jobs, unless you set `keepCanceled`.
   *
   * @returns their number
   */
  async clear(
    name: string,
    state: Exclude<JobState, 'active'> | 'canceled',
    { keepCanceled = false }: { readonly keepCanceled?: boolean } = {},
  ): Promise<number> {
    const jobs = selection(parse(clearedStateSchema, state, 'state'), keepCanceled);
    const count = await this.table.clear(parseName(name), jobs);
    this.announceEnded();
    return count;
  }

  private newJob(name: string, data: unknown, settings: JobSettings): NewJob {
    const json = serialize(`The data of the job "${name}"`, data, this.settings.maxDataBytes);
    return { id: newJobId(), name, data: json, ...settings };
  }

  private announce(): void {
    this.afterCommit(() => this.notices.announce());
  }

  /** A delay that ends before the next poll must not depend on this member, which may crash meanwhile. */
  private announceAdded(jobs: readonly NewJob[], manager?: EntityManager): void {
    const isDueSoon = jobs.some(({ delayMs }) => delayMs > 0 && delayMs < POLL_INTERVAL_MS);
    this.afterCommit(() => {
      this.notices.announce();
      if (isDueSoon) this.notices.announceToAll();
    }, manager);
  }

  /** Any worker may be running a job that was canceled. */
  private announceEnded(ids?: readonly string[]): void {
    this.afterCommit(() => {
      this.notices.announceToAll();
      this.notices.announceEnded(ids);
    });
  }

  private afterCommit(announce: () => void, manager?: EntityManager): void {
    if (this.database.isInTransaction(manager)) this.notices.announceAfterCommit(announce);
    else announce();
  }

  private async require(id: string): Promise<JobInfo> {
    const job = await this.table.get(id);
    if (job === undefined) throw notFound(id);
    return job;
  }
}

function toAddedJob({ id }: NewJob, duplicates: ReadonlyMap<string, string>): AddedJob {
  return { id: duplicates.get(id) ?? id, isDuplicate: duplicates.has(id) };
}

function notFound(id: string): ServiceError {
  return new ServiceError(
    'NOT_FOUND',
    `The job ${id} does not exist, or has left the history (see keepCompleted and keepFailed)`,
  );
}

function parseName(name: string): string {
  return parse(jobNameSchema, name, 'job name');
}

function parseId(id: string): string {
  return parse(idSchema, id, 'job id');
}
