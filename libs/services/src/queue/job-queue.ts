/** Adds, inspects and manages jobs. */
import { Inject, Injectable } from '@nestjs/common';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { nameSchema, parse } from '../common/validation.js';
import { serializeData } from './job-data.js';
import { newJobId } from './job-id.js';
import { JobRunner } from './job-runner.js';
import {
  JobTable,
  type JobInfo,
  type JobState,
  type NewJob,
  type QueueSummary,
} from './job-table.js';
import { QueueNotices } from './queue-notices.js';
import {
  addOptionsSchema,
  jobNameSchema,
  listOptionsSchema,
  QUEUE_SETTINGS,
  type AddJobOptions,
  type ListJobsOptions,
  type QueueSettings,
} from './queue-options.js';

export interface AddedJob {
  readonly id: string;
  /** True if nothing was added. `id` is then the unfinished job that has the same `uniqueKey`. */
  readonly isDuplicate: boolean;
}

const idSchema = nameSchema(100);

/**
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
  ) {}

  /**
   * Adds a job. Inside a transaction, the job exists only if that transaction commits.
   *
   * @param data anything that survives `JSON.stringify()`. A date arrives as a string.
   * @throws ServiceError `INVALID_ARGUMENT` or `TOO_LARGE`; the database's error
   */
  async add(name: string, data?: unknown, options: AddJobOptions = {}): Promise<AddedJob> {
    const { manager, attempts, uniqueKey, ...rest } = parse(
      addOptionsSchema,
      options,
      'options of add()',
    );
    const job: NewJob = {
      ...rest,
      id: newJobId(),
      name: parseName(name),
      data: serializeData(name, data, this.settings.maxDataBytes),
      uniqueKey: uniqueKey ?? null,
      maxAttempts: attempts ?? null,
    };
    const insert = async (): Promise<string> => {
      // The job that has the key may finish between the two statements.
      for (;;) {
        if (await this.table.insert(job, manager)) return job.id;
        const other = await this.table.conflictingId(job, manager);
        if (other !== undefined) return other;
      }
    };
    const id = await this.database.idempotent(insert, { manager });
    if (this.database.isInTransaction(manager)) this.notices.announceAfterCommit();
    else this.notices.announce();
    return { id, isDuplicate: id !== job.id };
  }

  /** Returns `undefined` if the job does not exist or has left the history. A completed job has no data. */
  async get(id: string): Promise<(JobInfo & { readonly data: unknown }) | undefined> {
    return this.table.get(parseId(id));
  }

  /** The jobs of one name, newest first. */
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
    this.notices.announce();
  }

  /** Gives a failed job all its attempts again. @throws ServiceError `NOT_FOUND` or `CONFLICT` */
  async retry(id: string): Promise<void> {
    if ((await this.table.retry('id', parseId(id))) === 0) {
      const { state, uniqueKey } = await this.require(id);
      throw new ServiceError(
        'CONFLICT',
        state === 'failed'
          ? `The job ${id} cannot be retried until the other job with the key "${uniqueKey}" has finished`
          : `The job ${id} is ${state}. Only a failed job can be retried`,
      );
    }
    this.notices.announce();
  }

  /** Retries all failed jobs of a name, except those whose unique key is taken. @returns their number */
  async retryFailed(name: string): Promise<number> {
    const count = await this.table.retry('name', parseName(name));
    this.notices.announce();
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
    this.notices.announce();
  }

  /** Deletes a job that is not running. @throws ServiceError `NOT_FOUND` or `CONFLICT` */
  async remove(id: string): Promise<void> {
    if ((await this.table.remove({ id: parseId(id) })) > 0) return;
    await this.require(id);
    throw new ServiceError(
      'CONFLICT',
      `The job ${id} is running. Pause its queue, and wait for the attempt to end`,
    );
  }

  /** Deletes all jobs of one name and state. @returns their number */
  async clear(name: string, state: Exclude<JobState, 'active'>): Promise<number> {
    const states = listOptionsSchema.shape.state
      .unwrap()
      .exclude(['active'], 'must be delayed, waiting, completed or failed');
    return this.table.remove({ name: parseName(name), state: parse(states, state, 'state') });
  }

  private async require(id: string): Promise<JobInfo> {
    const job = await this.table.get(id);
    if (job === undefined) throw new ServiceError('NOT_FOUND', `The job ${id} does not exist`);
    return job;
  }
}

function parseName(name: string): string {
  return parse(jobNameSchema, name, 'job name');
}

function parseId(id: string): string {
  return parse(idSchema, id, 'job id');
}
