/** Measures how clusters of several sizes form, idle and recover. */
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { findLoopbackObstacle } from './private-loopback.mjs';
import { SizedCluster } from './sized-cluster.mjs';

const PARTITION_MS = 20_000;
/** Two heartbeat intervals. */
const IDLE_MS = 20_000;

/** @param {{sizes: readonly number[], log: (text: string) => void}} options */
export async function measureSizes(directory, { sizes, log }) {
  const obstacle = findLoopbackObstacle();
  if (obstacle !== undefined) {
    log(`Skipping the case cluster-size, which needs root and iproute2: ${obstacle}`);
    return [];
  }
  const results = [];
  for (const size of sizes) {
    const folder = join(directory, `members-${size}`);
    await mkdir(folder, { recursive: true });
    const cluster = await SizedCluster.open(folder, size);
    const step = async (name, measure) => {
      const figures = await measure();
      log(`${size} members, ${name}: ${JSON.stringify(figures)}`);
      return figures;
    };
    try {
      results.push({
        size,
        lastJoin: await step('last join', () => cluster.form()),
        idle: await step('idle', () => cluster.idle(IDLE_MS)),
        killed: await step('leader killed', () => cluster.killLeader()),
        partitioned: await step('partition healed', () => cluster.partition(PARTITION_MS)),
        started: await step('all started', () => cluster.restartAll()),
      });
    } finally {
      await cluster.close();
    }
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
  return results;
}
