/** Makes running daemons the members of one cluster. */
import { Microcluster } from '@microcluster/nest/client';
import type { MemberPlan } from './plan-members.js';

/** Includes the time for the application's migrations and hooks. */
const TIMEOUT_MS = 300_000;

/**
 * Waits for all daemons, and then initializes those that are not members yet.
 *
 * @param signal ends the wait for the daemons
 * @param stop also interrupts a bootstrap or a join
 */
export async function formCluster(
  members: readonly MemberPlan[],
  signal: AbortSignal,
  stop: AbortSignal,
): Promise<void> {
  const newcomers: MemberPlan[] = [];
  let sponsor: Microcluster | undefined;
  for (const member of members) {
    const daemon = new Microcluster(member.stateDir);
    await daemon.ready({ timeoutMs: TIMEOUT_MS, signal });
    // The database of a daemon that has started is open if, and only if, the daemon is a member.
    if ((await daemon.status({ signal })).ready) sponsor ??= daemon;
    else newcomers.push(member);
  }

  for (const { name, address, stateDir } of newcomers) {
    signal.throwIfAborted();
    const daemon = new Microcluster(stateDir);
    const options = { timeoutMs: TIMEOUT_MS, signal: stop };
    if (sponsor === undefined) {
      await daemon.newCluster(name, address, options);
      sponsor = daemon;
    } else {
      await releaseName(name, sponsor, stop);
      const token = await sponsor.newJoinToken(name, { signal });
      await daemon.joinCluster(name, address, token, options);
    }
  }
}

/** An interrupted join, or a deleted state directory, leaves a member or a token that would block a new join. */
async function releaseName(
  name: string,
  sponsor: Microcluster,
  signal: AbortSignal,
): Promise<void> {
  const members = await sponsor.getClusterMembers({ signal });
  if (members.some((member) => member.name === name)) {
    await sponsor.removeClusterMember(name, { force: true, signal });
  }
  const tokens = await sponsor.listJoinTokens({ signal });
  if (tokens.some((token) => token.name === name)) await sponsor.revokeJoinToken(name, { signal });
}
