/** The SQL expressions that several statements share. See DESIGN.md. */
import { isBound, jobNameIn, storedNames } from './stored-names.js';

/** When the 30 days of a failed job have begun. Statements must use the same text as the index. */
export const KEPT_SINCE = 'coalesce(kept_since, finished_at)';

/** The most jobs that one statement moves between states, so that it holds the write lock only briefly. */
export const BATCH_SIZE = 1_000;

/** The state of a job that becomes ready for an attempt. */
export const READY_STATE = `iif(suspect IS NULL, 'waiting', 'suspect')`;

/**
 * The number with which the row `job` follows all other jobs. The subquery is correlated, so that SQLite evaluates it
 * again for each row of an `UPDATE` without `FROM`.
 */
export const LAST_NUMBER = `(SELECT max(number) + 1 FROM cluster_jobs WHERE number >= job.number)`;

/** The attempts of a job if neither `add()` nor its handler has the option. */
export const DEFAULT_ATTEMPTS = 5;
/** The attempts of a reconciler's job, which is retried until it succeeds. */
export const UNLIMITED_ATTEMPTS = Number.MAX_SAFE_INTEGER;
/** Whether the row `job` belongs to a reconciler. See "Reconcilers' jobs" in DESIGN.md. */
export const IS_RECONCILER_JOB = `job.max_attempts = ${UNLIMITED_ATTEMPTS}`;
/** The priority of a reconciler's job whose row has not changed since its last attempt. */
export const BACKGROUND_PRIORITY = -1;

/**
 * The next `finish_order` for the row `job`. By `finished_at`, a clock that goes back would make new jobs the oldest.
 * The bound jobs of one name share a history, whatever their members.
 */
export function nextFinishOrder(state: string): string {
  const next = (stored: string): string =>
    `(SELECT coalesce(max(finish_order), 0) + 1 FROM cluster_jobs INDEXED BY cluster_jobs_history
      WHERE state = ${state} AND name = ${stored} AND finished_at IS NOT NULL AND finish_order > 0)`;
  const peers = storedNames(`json_array(${state})`, jobNameIn('job.name'));
  return `iif(${isBound('job.name')}, (SELECT max(${next('peer.name')}) FROM (${peers}) AS peer), ${next('job.name')})`;
}

/** The value of `next_key`. It includes the name, because the unique index of an `expand` covers only new columns. */
export function nextKey(name: string, uniqueKey: string): string {
  return `(${name} || char(31) || ${uniqueKey})`;
}

/** The unique key of the row `job`, even if it still waits for that key. */
export const UNIQUE_KEY = `coalesce(job.unique_key, substr(job.next_key, length(job.name) + 2))`;

/** The assignments that cancel the unfinished row `job`. An active job is only marked, and ends with its attempt. */
export function cancelAssignments(error: string, now: string): string {
  return `canceled = 1, error = ${error}, stack = NULL, unique_key = ${UNIQUE_KEY}, next_key = NULL,
    state = iif(state = 'active', state, 'failed'), finished_at = iif(state = 'active', NULL, ${now}),
    finish_order = ${nextFinishOrder(`'failed'`)}`;
}

/** The job that has the unique key for which the row `job` waits. */
export const HOLDER = `cluster_jobs WHERE name = job.name AND unique_key = ${UNIQUE_KEY} AND finished_at IS NULL`;

/** A subquery for a parameter that holds a JSON array of objects, with their `position`. A missing property is NULL. */
export function jsonRows(parameter: string, ...properties: string[]): string {
  const columns = properties.map((name) => `json_extract(value, '$.${name}') AS ${name}`);
  return `(SELECT key AS position, ${columns.join(', ')} FROM json_each(${parameter}))`;
}

/** The jobs of one state and name, as `job`, in the order in which they start. */
export function inStartOrder(state: string, name: string, condition = 'true'): string {
  return `cluster_jobs AS job INDEXED BY cluster_jobs_state
    WHERE state = '${state}' AND name = ${name} AND ${condition} ORDER BY priority DESC, number`;
}
