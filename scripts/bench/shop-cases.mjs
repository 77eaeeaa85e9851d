/** Measures a shop on three members, compared with the same controller in three processes on replicated PostgreSQL. */
import { openNetwork } from './networks.mjs';
import { findPostgres } from './postgres.mjs';
import { startChild } from './remote-calls.mjs';
import { measureInRounds } from './rounds.mjs';
import { violationsOf } from './shop-invariant.mjs';
import { ROWS, routesOf } from './shop-rows.mjs';
import { startClusterShop, startPostgresShop, startReleaseShop } from './shop-subjects.mjs';

export const CLIENTS_PROCESS = new URL('shop-clients.mjs', import.meta.url);
export const CLIENTS = 48;

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {{networks: string[], rows: string[], rounds: number, durationMs: number, warmUpMs: number,
 *   release?: string, log: (text: string) => void}} options `release` replaces PostgreSQL as the baseline
 * @returns `results` in the format of `measureInRounds()`, and `networks` with the conditions of each measurement
 * @throws {Error} if a shop violates its invariant
 */
export async function measureShop(directory, options) {
  const programs = findPostgres();
  if (programs === undefined && options.release === undefined) {
    options.log(
      'PostgreSQL is not installed (apt-get install postgresql): the case shop runs without a baseline',
    );
  }
  const results = [];
  const networks = [];
  for (const name of options.networks) {
    const network = await openNetwork(name, options.log);
    if (network === undefined) continue;
    const opened = [network];
    const keep = (resource) => {
      opened.push(resource);
      return resource;
    };
    try {
      const { machines } = network;
      const clients = keep(startChild(CLIENTS_PROCESS, {}, { prefix: network.clientPrefix }));
      await clients.started;
      const own = keep(await startClusterShop(directory, machines));
      const baseline = options.release
        ? keep(await startReleaseShop(directory, machines, options.release))
        : programs && keep(await startPostgresShop(directory, machines, programs));
      const { result, roundTrips } = await network.whileProbing(() =>
        measureRows({ network: name, clients, own, baseline }, options),
      );
      results.push(...result);
      const localReads = await own.localReads();
      networks.push({ name, postgresVersion: baseline?.version, roundTrips, localReads });
    } finally {
      for (const resource of opened.toReversed()) await resource.close();
    }
  }
  return { results, networks };
}

async function measureRows({ network, clients, own, baseline }, options) {
  const { rows, rounds, durationMs, warmUpMs, log } = options;
  const shops = [];
  for (const shop of baseline === undefined ? [own] : [baseline, own]) {
    shops.push(await openShop(shop, clients));
  }
  const comparedWith = baseline && `${baseline.name}, ${network}`;
  const warmRoutes = new Set();
  const results = [];
  for (const row of ROWS.filter((entry) => rows.includes(entry.row))) {
    const { operation, workers = CLIENTS } = row;
    const cases = [];
    for (const shop of shops) {
      for (const { title, path, consistency } of routesOf(row, shop.name)) {
        const route = title + path.split('?')[0];
        const load = async (request, settings) => {
          await shop.setConsistency?.(consistency);
          return shop.load(request, settings);
        };
        if (!warmRoutes.has(route)) {
          const warmUp = { workers: CLIENTS, durationMs: warmUpMs };
          await load({ ...row, path, onlyOn: undefined }, warmUp);
          warmRoutes.add(route);
        }
        const name = `${title}, ${network}`;
        cases.push({
          name,
          comparedWith: name === comparedWith ? undefined : comparedWith,
          operation,
          run: () => load({ ...row, path }, { workers, durationMs }),
        });
      }
    }
    results.push(...(await measureInRounds(cases, { workers, rounds, log })));
  }
  for (const shop of [own, baseline]) await shop?.setConsistency?.();
  for (const shop of shops) log(await shop.verify());
  return results;
}

/**
 * Fills a shop's tables, and counts the purchases of every later load.
 *
 * @param {import('./shop-subjects.mjs').Shop} shop
 * @param {ReturnType<typeof startChild>} clients
 */
export async function openShop({ name, listeners, pids, call, setConsistency }, clients) {
  await call('fill');
  const before = await call('totals');
  let acknowledged = 0;
  let failed = 0;
  return {
    name,
    setConsistency,
    async load(
      { path, isPost, isPurchase, onlyOn, at = listeners[onlyOn] ?? listeners, readers },
      load,
    ) {
      const [figures, reads] = await Promise.all([
        clients.call('load', { path, isPost, at, pids }, load),
        readers &&
          clients.call('load', { path: '/shop/read', at, pids }, { ...load, workers: readers }),
      ]);
      if (figures.operations === 0) throw new Error(`Every request for ${path} failed on ${name}`);
      if (isPurchase) {
        acknowledged += figures.operations;
        failed += figures.failed;
      }
      return { ...figures, readsPerSecond: reads?.perSecond };
    },
    async verify() {
      const violations = violationsOf(before, await call('totals'), acknowledged);
      if (violations.length === 0)
        return `${name}: the invariant holds after ${acknowledged} purchases`;
      throw new Error(
        `The shop's invariant does not hold on ${name}: ${violations.join('; ')} (${failed} requests failed)`,
      );
    },
  };
}
