/** Measures what a client at the virtual address gains because leadership follows the address. */
import { waitFor } from '../demo/wait.mjs';
import { openNetwork } from './networks.mjs';
import { startChild } from './remote-calls.mjs';
import { measureInRounds } from './rounds.mjs';
import { CLIENTS_PROCESS, openShop } from './shop-cases.mjs';
import { startClusterShop } from './shop-subjects.mjs';

/** The index of the machine that has the address. Both clusters are bootstrapped on the first. */
const HOLDER = 1;
const PURCHASE = { path: '/shop/buy', isPost: true, isPurchase: true, onlyOn: HOLDER };
const BASELINE = 'address on a follower, 1ms';
const TRANSFER_TIMEOUT_MS = 60_000;

/**
 * Runs the shop in two clusters on the same machines. Only one of them has a virtual address.
 *
 * @param {string} directory the folder from `openScratch()`
 * @param {{rounds: number, durationMs: number, warmUpMs: number, log: (text: string) => void}} options
 * @returns results in the format of `measureInRounds()`
 */
export async function measureAddress(directory, options) {
  const network = await openNetwork('1ms', options.log);
  if (network === undefined) return [];
  const opened = [network];
  try {
    const { machines } = network;
    const clients = startChild(CLIENTS_PROCESS, {}, { prefix: network.clientPrefix });
    opened.push(clients);
    await clients.started;
    const settings = {
      MICROCLUSTER_VIRTUAL_ADDRESS: machines[HOLDER].publicHost,
      MICROCLUSTER_METRICS: ':9464',
    };
    const shops = [];
    for (const [name, env, leader] of [
      [BASELINE, {}, 0],
      ['leader follows the address, 1ms', settings, HOLDER],
    ]) {
      const cluster = await startClusterShop(directory, machines, { env });
      opened.push(cluster);
      await untilLeader(cluster.members[leader]);
      shops.push(await openShop({ ...cluster, name }, clients));
    }
    const { result, roundTrips } = await network.whileProbing(() => measure(shops, options));
    options.log(`round trip between the machines: p50 ${roundTrips.loaded.p50.toFixed(2)} ms`);
    return result;
  } finally {
    for (const resource of opened.toReversed()) await resource.close();
  }
}

function untilLeader(member) {
  return waitFor(`${member.name} leads`, TRANSFER_TIMEOUT_MS, async () => {
    const { leader } = await member.overSocket('GET', '/core/internal/presence');
    return leader === member.address ? true : undefined;
  });
}

async function measure(shops, { rounds, durationMs, warmUpMs, log }) {
  for (const { load } of shops) await load(PURCHASE, { workers: 8, durationMs: warmUpMs });
  const cases = shops.map(({ name, load }) => ({
    name,
    comparedWith: name === BASELINE ? undefined : BASELINE,
    operation: 'transaction()',
    run: () => load(PURCHASE, { workers: 1, durationMs }),
  }));
  const results = await measureInRounds(cases, { workers: 1, rounds, log });
  for (const { verify } of shops) log(await verify());
  return results;
}
