/** Measures what transactions gain if HAProxy sends them to the leader, instead of spreading them. */
import { findProgram, installTools } from '../ci-tools/cache.mjs';
import { freeAddresses } from '../demo/ports.mjs';
import { root } from '../setup.mjs';
import { startHaproxy } from './haproxy.mjs';
import { openNetwork } from './networks.mjs';
import { startChild } from './remote-calls.mjs';
import { measureInRounds } from './rounds.mjs';
import { CLIENTS, CLIENTS_PROCESS, openShop } from './shop-cases.mjs';
import { startClusterShop } from './shop-subjects.mjs';

const PURCHASE = { path: '/shop/buy', isPost: true, isPurchase: true };
const withoutLeaderRules = (config) => config.replaceAll(/^ *use-server .*\n/gm, '');

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {{networks: string[], rounds: number, durationMs: number, warmUpMs: number, log: (text: string) => void}} options
 * @returns results in the format of `measureInRounds()`
 */
export async function measureBalancer(directory, options) {
  const [failure] = await installTools(root, ['haproxy'], options.log);
  if (failure !== undefined) {
    options.log(`Skipping the case load-balancer. ${failure}`);
    return [];
  }
  const program = await findProgram(root, 'haproxy');
  const results = [];
  for (const name of options.networks) {
    const network = await openNetwork(name, options.log);
    if (network === undefined) continue;
    const opened = [network];
    const keep = (resource) => (opened.push(resource), resource);
    try {
      const prefix = network.clientPrefix;
      const clients = keep(startChild(CLIENTS_PROCESS, {}, { prefix }));
      await clients.started;
      const cluster = keep(
        await startClusterShop(directory, network.machines, { hasProbes: true }),
      );
      const members = cluster.listeners.map(({ host, port }, at) => ({
        address: `${host}:${port}`,
        probes: cluster.probes[at],
      }));
      const proxies = [];
      for (const edit of [withoutLeaderRules, undefined]) {
        const [address] = await freeAddresses(1);
        keep(await startHaproxy({ program, directory, address, prefix, members, edit }));
        const [host, port] = address.split(':');
        proxies.push({ host, port: Number(port), isPlain: true });
      }
      const shop = await openShop(cluster, clients);
      const targets = {
        [`spread, ${name}`]: cluster.listeners,
        [`HAProxy spreads, ${name}`]: proxies[0],
        [`HAProxy to the leader, ${name}`]: proxies[1],
      };
      const { result } = await network.whileProbing(() => measure(shop, targets, options));
      results.push(...result);
    } finally {
      for (const resource of opened.toReversed()) await resource.close();
    }
  }
  return results;
}

/** The first of `targets` is the baseline. */
async function measure({ load, verify }, targets, { rounds, durationMs, warmUpMs, log }) {
  const [baseline] = Object.keys(targets);
  const cases = [];
  for (const [name, at] of Object.entries(targets)) {
    const run = (ms) => load({ ...PURCHASE, at }, { workers: CLIENTS, durationMs: ms });
    await run(warmUpMs);
    const comparedWith = name === baseline ? undefined : baseline;
    cases.push({ name, comparedWith, operation: 'transaction()', run: () => run(durationMs) });
  }
  const results = await measureInRounds(cases, { workers: CLIENTS, rounds, log });
  log(await verify());
  return results;
}
