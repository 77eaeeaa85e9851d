/** Measures how soon a change reaches a watch and a reconciler, and what watching a table costs its writers. */
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../demo/wait.mjs';
import { startChildCluster } from './child-cluster.mjs';
import { obtainEtcd, startEtcd } from './etcd.mjs';
import { randomRow } from './load.mjs';
import { now } from './queue-load.mjs';
import { measureInRounds } from './rounds.mjs';
import { summarize } from './statistics.mjs';

const MEMBER = new URL('changes-member.mjs', import.meta.url);
const SIZES = { small: 100, large: 100_000 };
const WRITERS = 64;
/** The time between two changes, after which the cluster is idle again. */
const SETTLE_MS = 40;
const WARM_UP_MS = 3_000;
const TIMEOUT_MS = 180_000;

/** The log is then full, so that each new entry deletes an old one. */
const FILL_LOG = `WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n LIMIT 100000)
  INSERT INTO watched (id) SELECT id FROM n`;
const IS_RECONCILED = `SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM cluster_jobs WHERE state IN ('waiting', 'active'))
  AND (SELECT count(*) FROM cluster_reconcilers WHERE state ->> 'listedTo' IS NULL AND state ->> 'listedAt') = 2`;

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {{rounds: number, durationMs: number, log: (text: string) => void}} options
 * @returns results in the format of `measureInRounds()`
 */
export async function measureChanges(directory, { rounds, durationMs, log }) {
  const folder = join(directory, 'changes');
  await mkdir(folder);
  const program = await obtainEtcd(log);
  const { children, close } = await startChildCluster(folder, MEMBER, () => ({ sizes: SIZES }));
  let etcd;
  try {
    const leads = await Promise.all(children.map((child) => child.call('isLeader')));
    const [leader, follower] = [true, false].map((role) => children[leads.indexOf(role)]);
    // Fill the log before the wait, because the overflow makes the reconcilers list all rows again.
    await leader.call('query', FILL_LOG);
    log('changes: reconciling the existing rows');
    await waitFor('all rows are reconciled', TIMEOUT_MS, async () =>
      (await children[0].call('query', IS_RECONCILED)).at(0),
    );
    await follower.call('watch');
    const compare = async (operation, workers, runs) => {
      const [baseline] = Object.keys(runs);
      const cases = Object.entries(runs).map(([name, run]) => ({
        name,
        comparedWith: name === baseline ? undefined : baseline,
        operation,
        run: () => run(durationMs),
      }));
      for (const run of Object.values(runs)) await run(WARM_UP_MS);
      return measureInRounds(cases, { workers, rounds, log });
    };
    const pids = children.map(({ pid }) => pid);
    const saves = (table) => (ms) =>
      leader.call('save', table, { workers: WRITERS, durationMs: ms, pids });
    const results = await compare('save()', WRITERS, {
      unwatched: saves('unwatched'),
      watched: saves('watched'),
    });

    await Promise.all(children.map((child) => child.call('record')));
    const changes = (table) => (ms) => sample(ms, () => timeChange(leader, children, table));
    const [small, large] = Object.keys(SIZES).map(changes);
    results.push(...(await compare('reconcile', 1, { '100 rows': small, '100,000 rows': large })));
    if (program === undefined) log('etcd could not be installed: watches have no baseline');
    else etcd = await startEtcd(folder, program, () => randomRow()[1]);
    const baseline = etcd && { etcd: (ms) => sampleEtcd(etcd, ms) };
    results.push(...(await compare('watch', 1, { ...baseline, 'watch()': changes('watched') })));
    return results;
  } finally {
    await Promise.all([etcd?.close(), close()]);
  }
}

/** @param {() => Promise<number>} time makes one change, and returns its latency */
async function sample(durationMs, time) {
  const latencies = [];
  for (const end = now() + durationMs; now() < end;) latencies.push(await time());
  return summarize(latencies, durationMs, 0);
}

async function timeChange(writer, children, table) {
  const began = await writer.call('change', table);
  for (const end = began + TIMEOUT_MS; now() < end;) {
    await sleep(SETTLE_MS);
    const times = await Promise.all(children.map((child) => child.call('takeNoticed')));
    const [first] = times.flat().filter((time) => time > began);
    if (first !== undefined) return first - began;
  }
  throw new Error(`No member has noticed a change of ${table}`);
}

/** Writes to the leader and watches on a follower, through their JSON gateways. */
async function sampleEtcd({ subject: { at, path, body }, follower }, durationMs) {
  const { key } = body();
  const done = new AbortController();
  const { signal } = done;
  setTimeout(() => done.abort(), TIMEOUT_MS).unref();
  const post = (url, json) => fetch(url, { method: 'POST', body: JSON.stringify(json), signal });
  const response = await post(`http://${follower}/v3/watch`, { create_request: { key } });
  const lines = createInterface({ input: Readable.fromWeb(response.body) }).on('error', () => {});
  try {
    // The first line confirms the watch.
    await once(lines, 'line', { signal });
    return await sample(durationMs, async () => {
      await sleep(SETTLE_MS);
      const [json, began] = [{ ...body(), key }, now()];
      const [seen] = await Promise.all([
        once(lines, 'line', { signal }).then(now),
        post(`http://${at.host}:${at.port}${path}`, json).then((it) => it.text()),
      ]);
      return seen - began;
    });
  } finally {
    done.abort();
  }
}
