/** Observes the commits of an idle cluster from a separate database connection. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../demo/wait.mjs';

/** Covers a heartbeat round (10 s) and two polls of every service (5 s). */
const DURATION_MS = 12_000;
const POLL_MS = 10;
const RELEASE_TIMEOUT_MS = 30_000;

/** `data_version` changes when another connection has committed. One statement reads both values from one snapshot. */
const SAMPLE = `SELECT (SELECT data_version FROM pragma_data_version), group_concat(heartbeat) FROM core_cluster_members`;

/** @param {import('@microcluster/dqlite').DqliteClient} database */
export async function untilNoLease(database) {
  await waitFor('no member holds a lease', RELEASE_TIMEOUT_MS, async () => {
    const { rows } = await database.query('SELECT 1 FROM cluster_leases');
    return rows.length === 0 ? true : undefined;
  });
}

/**
 * Counts commits, and tells the framework's heartbeat rounds from all others. Commits between two samples count as one.
 *
 * @param {import('@microcluster/dqlite').DqliteClient} database with one connection, because each has its own `data_version`
 * @returns {Promise<{durationMs: number, heartbeats: number, others: number}>}
 */
export async function countIdleCommits(database) {
  await untilNoLease(database);
  const sample = async () => {
    const [[version, heartbeats]] = (await database.query(SAMPLE)).rows;
    return { version, heartbeats };
  };
  const counts = { heartbeats: 0, others: 0 };
  const end = performance.now() + DURATION_MS;
  let last = await sample();
  while (performance.now() < end) {
    await sleep(POLL_MS);
    const next = await sample();
    if (next.version !== last.version) {
      counts[next.heartbeats === last.heartbeats ? 'others' : 'heartbeats'] += 1;
    }
    last = next;
  }
  if (counts.heartbeats === 0) {
    throw new Error('Cannot count commits: not even the commit of a heartbeat round was detected');
  }
  return { durationMs: DURATION_MS, ...counts };
}
