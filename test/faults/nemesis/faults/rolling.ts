/** Restarts the members one at a time, on the same release or on another one. */
import { eventually } from '../../../support/eventually.js';
import type { FaultCluster } from '../../cluster/fault-cluster.js';
import type { Member } from '../../cluster/member.js';
import { always, nothingToHeal, type Fault, type FaultContext } from '../fault.js';

const TIMEOUT_MS = 120_000;
/** The response of an upgraded member while other members still run the old release. */
const WAITING = 'Database is waiting for an upgrade';

function rolling(
  name: string,
  carryOut: (members: readonly Member[], cluster: FaultCluster) => Promise<void>,
): Fault {
  return {
    name,
    concerns: 'members',
    isPossible: always,
    async begin({ cluster, taken, random, isPartitioned }: FaultContext) {
      // With another member down, a restarting member would wait for a quorum that cannot form.
      if (taken.size > 0) throw new Error('another fault already affects a member');
      if (isPartitioned)
        throw new Error('a partition would keep a restarted member from its quorum');
      const members = random.shuffled(cluster.members);
      for (const member of members) taken.add(member);
      await carryOut(members, cluster);
      return nothingToHeal;
    },
  };
}

/** The name of the fault that {@link rollingUpgrade} creates. */
export const ROLLING_UPGRADE = 'rolling-upgrade';

export const ROLLING_RESTART = rolling('rolling-restart', async (members) => {
  for (const { daemon } of members) {
    await daemon.stop();
    await daemon.start();
  }
});

/** @param program the new program of every member; it must accept the flags of this harness's application */
export function rollingUpgrade(program: string): Fault {
  return rolling(ROLLING_UPGRADE, (members, cluster) => upgradeMembers(members, cluster, program));
}

export async function upgradeMembers(
  members: readonly Member[],
  cluster: FaultCluster,
  program: string,
): Promise<void> {
  for (const member of members) {
    await member.daemon.stop();
    member.useProgram(program);
    member.daemon.spawn();
    await servesOrWaits(member);
  }
  for (const spare of cluster.spares) spare.useProgram(program);
  for (const { daemon } of members) await daemon.control('waitready', '--timeout', '120');
}

/** A member with a newer schema is not ready until all other members are upgraded. */
async function servesOrWaits({ name, daemon, isWitness }: Member): Promise<void> {
  const path = isWitness ? '/core/1.0/cluster' : '/1.0/workload/nodes';
  await eventually(`${name} to serve, or to wait for the others`, TIMEOUT_MS, async () => {
    const response = await daemon.request('GET', path);
    if (response.status !== 200 && !response.error.startsWith(WAITING)) {
      throw new Error(`${response.error}\n${await daemon.log(5)}`);
    }
  });
}
