/** Measures what a reconciler costs the writers of its table, and whether that cost grows with the cluster. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { processesOf } from '../demo/process-group.mjs';
import { startChildCluster } from './child-cluster.mjs';
import { startCounting } from './cpu-time.mjs';
import { measureInRounds } from './rounds.mjs';

const MEMBER = new URL('changes-member.mjs', import.meta.url);
const WRITERS = 8;
const WARM_UP_MS = 5_000;
const POLL_MS = 20;
const TIMEOUT_MS = 180_000;

const IS_RECONCILED = `SELECT 1 FROM cluster_reconcilers
  WHERE state ->> '$.position.revision' >= (SELECT coalesce(max(revision), 0) FROM cluster_changes WHERE source = 'reconciled')
    AND NOT EXISTS (SELECT 1 FROM cluster_jobs WHERE state IN ('waiting', 'active'))`;

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {{rounds: number, durationMs: number, log: (text: string) => void}} options
 * @returns results in the format of `measureInRounds()`
 */
export async function measureReconciled(directory, { rounds, durationMs, log }) {
  const clusters = [];
  try {
    for (const size of [3, 15]) {
      log(`reconciled: starting ${size} members`);
      const folder = join(directory, `reconciled-${size}`);
      await mkdir(folder);
      const settings = { sizes: { reconciled: 0 } };
      clusters.push(await startChildCluster(folder, MEMBER, () => settings, { size }));
    }
    const [small, large] = clusters;
    const cases = [
      ['unwatched, 3 members', small, 'unwatched'],
      ['reconciled, 3 members', small, 'reconciled'],
      ['reconciled, 15 members', large, 'reconciled'],
    ].map(([name, cluster, table], at, all) => ({
      name,
      comparedWith: all[at - 1]?.[0],
      operation: 'save()',
      run: (ms = durationMs) => save(cluster, table, ms),
    }));
    for (const { run } of cases) await run(WARM_UP_MS);
    return await measureInRounds(cases, { workers: WRITERS, rounds, log });
  } finally {
    await Promise.all(clusters.map(({ close }) => close()));
  }
}

/** Inserts rows on the leader. The rate and the CPU time include the reconciler's last run, so a backlog gains nothing. */
async function save({ children }, table, durationMs) {
  const leads = await Promise.all(children.map((child) => child.call('isLeader')));
  const leader = children[leads.indexOf(true)];
  const cpuMicros = startCounting(children.flatMap(({ pid }) => processesOf(pid)));
  const began = performance.now();
  const figures = await leader.call('save', table, { workers: WRITERS, durationMs });
  while ((await leader.call('query', IS_RECONCILED)).length === 0) {
    if (performance.now() - began > durationMs + TIMEOUT_MS)
      throw new Error('The reconciler has not caught up');
    await sleep(POLL_MS);
  }
  return {
    ...figures,
    perSecond: figures.operations / ((performance.now() - began) / 1000),
    cpuMicros: cpuMicros() / figures.operations,
  };
}
