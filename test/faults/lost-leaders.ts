/** Measures how long writes are unavailable after the leader is lost. */
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../support/eventually.js';
import type { FaultCluster } from './cluster/fault-cluster.js';
import type { Member } from './cluster/member.js';
import { Session } from './workloads/session.js';

const TIMEOUT_MS = 60_000;
/**
 * A member that has just started replays its log for up to a few seconds, and neither votes nor acknowledges entries
 * until then. Losing the leader during that time would be a second, overlapping failure.
 */
const REPLAY_MS = 5_000;

/** Values that no workload uses. Each write stores a new one. */
let nextValue = 1_000_000_000;

/** Makes the leader fail, and returns a function that restores it. */
export type Loss = (leader: Member, cluster: FaultCluster) => Promise<() => Promise<void>>;

/** Kills the leader and its database process, which closes its connections. */
export const killed: Loss = async (leader) => {
  leader.signalAll('SIGKILL');
  return async () => {
    await leader.daemon.kill();
    await leader.daemon.start();
  };
};

/** Partitions the leader from all other members, like a power failure: its connections stay open but silent. */
export const cutOff: Loss = async (leader, cluster) => {
  const others = cluster.members.filter((member) => member !== leader);
  return cluster.breakLinks(
    others.flatMap(({ host }) => [
      { from: host, to: leader.host, isCut: true },
      { from: leader.host, to: host, isCut: true },
    ]),
  );
};

/**
 * Makes the leader fail, and restores it after a survivor has acknowledged a write.
 *
 * @returns the milliseconds from the failure to that write
 */
export async function loseLeader(cluster: FaultCluster, lose: Loss): Promise<number> {
  await cluster.settled();
  await pause(REPLAY_MS);
  await cluster.redundant();
  const leader = await cluster.leader();
  const survivors = cluster.serving.filter((member) => member !== leader);
  // Open the connections and prepare the statements first, as they would be under load.
  await Promise.all(survivors.map(writeThrough));
  const bringBack = await lose(leader, cluster);
  const lostAt = performance.now();
  try {
    await eventually('a survivor to accept a write', TIMEOUT_MS, () =>
      Promise.any(survivors.map(writeThrough)),
    );
    return performance.now() - lostAt;
  } finally {
    await bringBack();
  }
}

/** Writes a new value to a key that no workload uses. Throws unless the member acknowledges it. */
export async function writeThrough(member: Member): Promise<void> {
  const key = `probe ${member.host}`;
  nextValue += 1;
  const reply = await new Session(-1, member).request('register', {
    kind: 'write',
    key,
    value: nextValue,
  });
  if (reply.outcome !== 'ok') throw new Error(reply.reason);
}
