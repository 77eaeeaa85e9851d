/** Detects that the cluster has lost its quorum, so that callers can stop waiting for a leader. */
import { DqliteError } from '../errors/index.js';
import { sleep } from '../timers.js';
import type { MemberContext } from './member-context.js';
import { quorumOf } from './roles/index.js';

/** How many checks in a row must agree, because a node may only be restarting. */
const CHECKS = 2;
const PAUSE_MS = 500;

/**
 * Resolves with a `NO_LEADER` error once fewer than a quorum of the voters respond. The voters come from this node's
 * own log, because a promotion counts as soon as it is in the log, even if the promoted node never confirmed it.
 *
 * @param signal - stops the watch, which then rejects
 */
export async function untilQuorumLost(
  { address, store, prober }: Pick<MemberContext, 'address' | 'store' | 'prober'>,
  signal: AbortSignal,
): Promise<DqliteError> {
  for (let agreed = 0; ;) {
    await sleep(PAUSE_MS, { signal });
    const members = (await prober.membersKnownTo(address, signal)) ?? store.members;
    const voters = members.filter(({ role }) => role === 'voter');
    const online = (await prober.probe(voters, signal)).filter((voter) => voter.online).length;
    agreed = online < quorumOf(voters.length) ? agreed + 1 : 0;
    if (agreed < CHECKS) continue;
    const servers = voters.map((voter) => voter.address).join(', ') || 'no servers';
    const reason = `only ${online} of ${voters.length} voters respond, which is not a quorum`;
    return new DqliteError('NO_LEADER', { servers, reason });
  }
}
