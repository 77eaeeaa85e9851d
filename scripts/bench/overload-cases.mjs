/** Offers the shop more requests than it can serve, on three members and on replicated PostgreSQL. */
import { setTimeout as sleep } from 'node:timers/promises';
import { processesOf } from '../demo/process-group.mjs';
import { waitFor } from '../demo/wait.mjs';
import { memoryOf } from './memory.mjs';
import { LOOPBACK } from './networks.mjs';
import { findPostgres } from './postgres.mjs';
import { startChild } from './remote-calls.mjs';
import { startClusterShop, startPostgresShop } from './shop-subjects.mjs';

const CLIENTS_PROCESS = new URL('shop-clients.mjs', import.meta.url);
/** The capacity is what this many clients reach if each waits for its response. */
const CLIENTS = 48;
/** The best round counts, because a capacity that is too low would flatter the results. */
const CAPACITY_ROUNDS = 3;
const MAX_WRITE_WAIT_MS = 2_000;
const CLIENT_TIMEOUT_MS = 5_000;
/** The latency is measured again this long after a load has ended. */
const RECOVERY_MS = 5_000;
const BACKLOG_TIMEOUT_MS = 300_000;

const BUY = { operation: 'transaction()', path: '/shop/buy', isPost: true };
const READ = { operation: 'read', path: '/shop/read' };
/** Each route with the multiples of its capacity. */
const LOADS = [
  [BUY, [0.5, 2, 5]],
  [READ, [2]],
];

/**
 * @param {string} directory the folder from `openScratch()`
 * @param {{durationMs: number, warmUpMs: number, log: (text: string) => void}} options each load lasts ten times
 *   `durationMs`
 * @returns one row for each shop and load
 */
export async function measureOverload(directory, options) {
  const { machines } = LOOPBACK;
  const programs = findPostgres();
  const starts = [
    () => startClusterShop(directory, machines, { maxWriteWaitMs: MAX_WRITE_WAIT_MS }),
  ];
  if (programs !== undefined) starts.push(() => startPostgresShop(directory, machines, programs));
  else options.log('PostgreSQL is not installed: the case overload runs without a baseline');
  const clients = startChild(CLIENTS_PROCESS, {}, {});
  const rows = [];
  try {
    await clients.started;
    for (const start of starts) {
      const shop = await start();
      rows.push(...(await measureShop(shop, clients, options).finally(shop.close)));
    }
    return rows;
  } finally {
    await clients.close();
  }
}

async function measureShop(shop, clients, { durationMs, warmUpMs, log }) {
  await shop.call('fill');
  const rows = [];
  for (const [{ operation, ...route }, factors] of LOADS) {
    const target = { ...route, at: shop.listeners, pids: shop.pids };
    const wait = (workers, ms) => clients.call('load', target, { workers, durationMs: ms });
    const latencyMs = async () => (await wait(3, durationMs / 3)).p50;
    // Warm up for long, because V8 needs thousands of requests on each member to optimize the route.
    await wait(CLIENTS, 10 * warmUpMs);
    let capacity = 0;
    for (let round = 0; round < CAPACITY_ROUNDS; round += 1)
      capacity = Math.max(capacity, (await wait(CLIENTS, 2 * durationMs)).perSecond);
    const normalMs = await latencyMs();
    for (const factor of factors) {
      const load = { perSecond: factor * capacity, durationMs: 10 * durationMs };
      const before = await shop.disruptions?.();
      const [figures, halfwayMiB, endMiB] = await Promise.all([
        clients.call('offer', target, { ...load, timeoutMs: CLIENT_TIMEOUT_MS }),
        sleep(load.durationMs / 2).then(() => privateMemoryOf(shop)),
        sleep(load.durationMs).then(() => privateMemoryOf(shop)),
        sleep(load.durationMs + RECOVERY_MS),
      ]);
      const recovery = (await latencyMs()) / normalMs;
      await waitFor(`${shop.name} has served its backlog`, BACKLOG_TIMEOUT_MS, async () =>
        (await latencyMs()) < 3 * normalMs ? true : undefined,
      );
      const after = await shop.disruptions?.();
      const row = {
        name: shop.name,
        operation,
        factor,
        capacity,
        figures,
        recovery,
        memoryMiB: after && [halfwayMiB, endMiB],
        lostLeases: after && after.lostLeases - before.lostLeases,
        leaderChanges: after && after.leaderChanges - before.leaderChanges,
      };
      log(
        `${shop.name}, ${operation} at ${factor} times: ${figures.perSecond.toFixed(0)} a second`,
      );
      rows.push(row);
    }
  }
  return rows;
}

/** Of all daemons and their database processes. */
function privateMemoryOf({ members, pids }) {
  if (members === undefined) return undefined;
  const sizes = pids.flatMap((pid) => processesOf(pid)).map(memoryOf);
  return Math.round(sizes.reduce((total, { privateMiB }) => total + privateMiB, 0));
}
