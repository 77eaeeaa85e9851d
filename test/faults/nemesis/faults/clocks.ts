/**
 * Faults of the wall clocks. The offsets are small, because a schedule pauses for as long as the leader's clock has
 * moved back.
 */
import type { FaultCluster } from '../../cluster/fault-cluster.js';
import { LEADER_TIMEOUT_MS, nothingToHeal, type Fault } from '../fault.js';

const SKEW_SECONDS = { least: 2, most: 10 };
const JUMP_SECONDS = { least: 5, most: 30 };

const canSetClocks = ({ clocks }: FaultCluster): boolean => clocks.whyUnavailable === undefined;

/**
 * Sets some clocks ahead and the others behind. It lasts until the load ends, so every later change of leader also changes the
 * cluster's time.
 */
export const SKEW_CLOCKS: Fault = {
  name: 'skew-clocks',
  concerns: 'members',
  isPossible: canSetClocks,
  async begin({ cluster, random }) {
    for (const [index, { host }] of random.shuffled(cluster.members).entries()) {
      const seconds = random.integer(SKEW_SECONDS.least, SKEW_SECONDS.most);
      await cluster.clocks.setOffset(host, index % 2 === 0 ? seconds : -seconds);
    }
    return nothingToHeal;
  },
};

/** Steps the leader's clock forward or back. Healing steps it in the other direction. */
export const JUMP_LEADER_CLOCK: Fault = {
  name: 'jump-leader-clock',
  concerns: 'members',
  isPossible: canSetClocks,
  async begin({ cluster, random }) {
    const { clocks } = cluster;
    const { host } = await cluster.leader(LEADER_TIMEOUT_MS);
    const jump = random.pick([-1, 1]) * random.integer(JUMP_SECONDS.least, JUMP_SECONDS.most);
    const before = clocks.offsetOf(host);
    await clocks.setOffset(host, before + jump);
    return () => clocks.setOffset(host, before);
  },
};
