/** Measures what five voters and a distant witness cost the writers of the example application. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { waitFor } from '../demo/wait.mjs';
import { startDaemonCluster } from './daemon-cluster.mjs';
import { findDelayObstacle, openDelayedNetwork } from './delayed-network.mjs';
import { letters, underLoad } from './load.mjs';
import { measureInRounds, ratiosOf } from './rounds.mjs';

const ROUND_TRIP_MS = 50;
const WRITERS = [1, 32];
const WARM_UP_MS = 2_000;
const NAME_LENGTH = 32;
const ROLES_TIMEOUT_MS = 60_000;
/** Every port is free in a new namespace. */
const FIRST_PORT = 9001;

const THREE = '3 members';
const WITNESS = `witness at ${ROUND_TRIP_MS} ms`;
const STAND_BYS = '5 members, 3 voters';
const FIVE = '5 voters';

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {{rounds: number, durationMs: number, log: (text: string) => void}} options
 * @returns results in the format of `measureInRounds()`
 */
export async function measureLayouts(directory, options) {
  const obstacle = findDelayObstacle();
  if (obstacle !== undefined) {
    options.log(
      `Skipping the case layouts, which needs root, iproute2 and /dev/net/tun: ${obstacle}`,
    );
    return [];
  }
  const network = await openDelayedNetwork(ROUND_TRIP_MS);
  const clusters = new Map();
  try {
    for (const [name, layout] of layoutsOn(network)) {
      options.log(`layouts: starting ${name}`);
      const folder = join(directory, `layout-${clusters.size}`);
      await mkdir(folder);
      clusters.set(name, await startDaemonCluster(folder, layout));
    }
    const { result, roundTrips } = await network.whileProbing(() => measure(clusters, options));
    options.log(`round trip to the witness: p50 ${roundTrips.loaded.p50.toFixed(1)} ms`);
    return result;
  } finally {
    await Promise.all([...clusters.values()].map(({ close }) => close()));
    await network.close();
  }
}

/** All members but the witness share one machine of the network, so only the witness's packets are delayed. */
function layoutsOn({ machines: [near, far] }) {
  let port = FIRST_PORT;
  const on = ({ host, prefix }, env) => ({ address: `${host}:${port++}`, prefix, env });
  const local = (length) => Array.from({ length }, () => on(near));
  return [
    [THREE, { places: local(3) }],
    [WITNESS, { places: [...local(2), on(far, { MICROCLUSTER_WITNESS: '1' })] }],
    [STAND_BYS, { places: local(5) }],
    [FIVE, { places: local(5), voters: 5 }],
  ];
}

async function measure(clusters, { rounds, durationMs, log }) {
  const caseOf = (layout, via, baseline) => ({
    name: `${layout}, ${via}`,
    comparedWith: baseline && `${baseline}, ${via}`,
    operation: 'write',
    run: (workers, ms) => write(clusters.get(layout), via, workers, ms),
  });
  const inRounds = (cases, workers) =>
    measureInRounds(
      cases.map((it) => ({ ...it, run: () => it.run(workers, durationMs) })),
      { workers, rounds, log },
    );
  const cases = [
    caseOf(THREE, 'leader'),
    caseOf(WITNESS, 'leader', THREE),
    caseOf(THREE, 'follower'),
    caseOf(WITNESS, 'follower', THREE),
    caseOf(STAND_BYS, 'leader', THREE),
    caseOf(FIVE, 'leader', STAND_BYS),
  ];
  for (const { run } of cases) await run(Math.max(...WRITERS), WARM_UP_MS);
  const results = [];
  const against = (own, layout) => {
    const name = `${layout}, leader`;
    const base = results.find((it) => it.name === name && it.workers === own.workers);
    return { ...own, ratios: ratiosOf(own.rounds, base.rounds, name) };
  };
  for (const workers of WRITERS) {
    results.push(...(await inRounds(cases, workers)));
    results.push(against(results.at(-1), THREE));
  }
  const { follower } = await rolesOf(clusters.get(WITNESS));
  await follower.destroy();
  const alone = { ...caseOf(WITNESS, 'leader'), name: `${WITNESS}, one machine down` };
  for (const workers of WRITERS) {
    const [result] = await inRounds([alone], workers);
    results.push(against(result, WITNESS));
  }
  return results;
}

/** @param {'leader' | 'follower'} via */
async function write(cluster, via, workers, durationMs) {
  const member = (await rolesOf(cluster))[via];
  const operation = () => member.overSocket('POST', '/1.0/items', { name: letters(NAME_LENGTH) });
  return underLoad({ workers, durationMs, operation, pids: cluster.pids });
}

/** Waits until the first or second member leads, and every member replicates the log. A witness is the third. */
function rolesOf({ members: [first, second] }) {
  return waitFor('one of the first two members leads', ROLES_TIMEOUT_MS, async () => {
    const overview = await Promise.any(
      [first, second].map((member) => member.overSocket('GET', '/core/1.0/overview')),
    );
    if (overview.members.some(({ role }) => role === 'spare')) return undefined;
    if (overview.leader === first.name) return { leader: first, follower: second };
    return overview.leader === second.name ? { leader: second, follower: first } : undefined;
  });
}
