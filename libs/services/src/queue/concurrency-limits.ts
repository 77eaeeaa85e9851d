/** The cluster-wide limits, as SQL. Active jobs count toward them, and so do the leases of timed-out handlers. */
import { isJobOf } from './stored-names.js';

type Limit = 'name' | 'key';

/** The purpose of a lease that counts toward the limit of a name or a concurrency key. Neither can contain a tab. */
export function reservation(limit: Limit, value: string): string {
  return `queue-${limit}:${value}\t`;
}

function reservations(limit: Limit, value: string): string {
  const prefix = `'queue-${limit}:' || ${value}`;
  return `cluster_leases WHERE key BETWEEN ${prefix} || char(9) AND ${prefix} || char(10)`;
}

/** How many handlers of a name run in the cluster. */
export function runningCount(name: string): string {
  return `((SELECT count(*) FROM cluster_jobs WHERE state = 'active' AND ${isJobOf(name)})
    + (SELECT count(*) FROM ${reservations('name', name)}))`;
}

const JOBS_BY_KEY = 'cluster_jobs INDEXED BY cluster_jobs_key';
const SAME_KEY = `SELECT 1 FROM ${JOBS_BY_KEY} WHERE concurrency_key = job.concurrency_key`;
const SAME_QUEUE = `${SAME_KEY} AND name = job.name AND state IN ('waiting', 'blocked')`;

/** Whether a handler runs with the concurrency key of the row `job`. */
export const IS_KEY_BUSY = `(job.concurrency_key IS NOT NULL AND (
  EXISTS (${SAME_KEY} AND state = 'active') OR EXISTS (SELECT 1 FROM ${reservations('key', 'job.concurrency_key')})))`;

/** Whether the key of the row `job` lets it start. That is true for at most one job of each stored name and key. */
export const IS_STARTABLE = `(job.concurrency_key IS NULL OR NOT (${IS_KEY_BUSY}
  OR EXISTS (${SAME_QUEUE} AND priority > job.priority)
  OR EXISTS (${SAME_QUEUE} AND priority = job.priority AND number < job.number)
  OR EXISTS (${SAME_KEY} AND name = job.name AND state = 'suspect')))`;

/** Selects the number of a name's first blocked job for each key. It skips from key to key in the index. */
export function firstBlockedJobs(name: string): string {
  const jobs = `${JOBS_BY_KEY} WHERE state = 'blocked'`;
  return `WITH RECURSIVE blocked (key) AS (
      SELECT '' UNION ALL
      SELECT (SELECT min(concurrency_key) FROM ${jobs} AND concurrency_key > blocked.key) FROM blocked WHERE blocked.key IS NOT NULL)
    SELECT (SELECT number FROM ${jobs} AND concurrency_key = blocked.key AND name = ${name} ORDER BY priority DESC, number) AS number
      FROM blocked`;
}
