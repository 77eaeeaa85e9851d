/** Jobs as the application sees them, and their conversion from rows. */
import type { ServiceErrorCode } from '../common/service-error.js';
import { parseData } from './job-data.js';
import { UNIQUE_KEY } from './job-schema.js';
import { parseStoredName } from './stored-names.js';

/** `delayed` includes a job that waits for a retry. */
export type JobState = 'delayed' | 'waiting' | 'active' | 'completed' | 'failed';

export interface JobInfo {
  readonly id: string;
  readonly name: string;
  readonly state: JobState;
  readonly priority: number;
  /** How often the job has been started. */
  readonly attempts: number;
  readonly uniqueKey: string | null;
  /** The member that the job is bound to, or else the member of the current or last attempt. */
  readonly member: string | null;
  /** Why the last attempt failed. */
  readonly error: string | null;
  readonly createdAt: Date;
  /** When the job became ready for an attempt, or will. */
  readonly runAt: Date;
  readonly finishedAt: Date | null;
  readonly concurrencyKey?: string;
  /** The last value that the current or last attempt has reported. */
  readonly progress?: unknown;
  /** True after `cancel()`. The job is then `failed`, or `active` until its handler returns. */
  readonly canceled?: boolean;
  /** True if the job was added with the option `member`, so that only that member runs it. */
  readonly bound?: boolean;
}

export interface JobDetails extends JobInfo {
  /** A completed job has no data. */
  readonly data: unknown;
  /** The handler's return value. */
  readonly result?: unknown;
  /** Why the result of a completed job could not be stored. */
  readonly resultError?: { readonly code: ServiceErrorCode; readonly message: string };
  /** The stack trace that belongs to `error`. */
  readonly stack?: string;
}

/** The number of stored jobs of one name in each state. */
export interface QueueSummary extends Readonly<Record<JobState, number>> {
  readonly name: string;
  readonly paused: boolean;
  /** How long the oldest waiting job has been ready, in milliseconds. A job that waits for a key is not ready. */
  readonly longestWaitMs: number;
}

const WAITING_STATES = ['waiting', 'blocked', 'suspect', 'successor'];
export const JOB_STATES = ['delayed', 'waiting', 'active', 'completed', 'failed'] as const;

/** The table distinguishes several kinds of waiting job. See DESIGN.md. */
export function storedStates(state: JobState): readonly string[] {
  return state === 'waiting' ? WAITING_STATES : [state];
}

export interface JobSelection {
  readonly states: readonly string[];
  /** The SQL condition that applies in addition to the stored states. */
  readonly condition: string;
}

/**
 * A canceled job has the state `failed`.
 *
 * @param state `undefined` selects all jobs
 * @param withoutCanceled whether `failed` leaves out the canceled jobs
 */
export function selection(
  state: JobState | 'canceled' | undefined,
  withoutCanceled: boolean,
): JobSelection {
  if (state === 'canceled') return { states: ['failed'], condition: 'canceled IS NOT NULL' };
  return {
    states: (state === undefined ? JOB_STATES : [state]).flatMap(storedStates),
    condition: state === 'failed' && withoutCanceled ? 'canceled IS NULL' : 'true',
  };
}

export const INFO_COLUMNS = `id, name, state, priority, attempts, ${UNIQUE_KEY} AS uniqueKey, member, error,
  created_at AS createdAt, run_at AS runAt, finished_at AS finishedAt, concurrency_key AS concurrencyKey, progress, canceled`;
export const DETAIL_COLUMNS = `${INFO_COLUMNS}, data, result, result_error AS resultError, stack`;

export interface InfoRow extends Pick<
  JobInfo,
  'id' | 'name' | 'priority' | 'attempts' | 'uniqueKey' | 'member' | 'error'
> {
  readonly state: string;
  readonly createdAt: number;
  readonly runAt: number;
  readonly finishedAt: number | null;
  readonly concurrencyKey: string | null;
  readonly progress: string | null;
  readonly canceled: 1 | null;
}

export type DetailRow = InfoRow &
  Record<'data' | 'result' | 'resultError' | 'stack', string | null>;

export function toJobInfo({ concurrencyKey, progress, canceled, ...row }: InfoRow): JobInfo {
  const { name, member } = parseStoredName(row.name);
  return {
    ...row,
    name,
    ...(member !== undefined && { member, bound: true }),
    state: JOB_STATES.find((state) => state === row.state) ?? 'waiting',
    createdAt: new Date(row.createdAt),
    runAt: new Date(row.runAt),
    finishedAt: row.finishedAt === null ? null : new Date(row.finishedAt),
    ...(concurrencyKey !== null && { concurrencyKey }),
    ...(progress !== null && { progress: parseData(progress) }),
    ...(canceled !== null && { canceled: true }),
  };
}

export function toJobDetails({ data, result, resultError, stack, ...row }: DetailRow): JobDetails {
  return {
    ...toJobInfo(row),
    data: parseData(data),
    ...(result !== null && { result: parseData(result) }),
    ...(resultError !== null && { resultError: JSON.parse(resultError) }),
    ...(stack !== null && { stack }),
  };
}
