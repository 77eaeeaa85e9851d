/** Decides which role a node assumes when it starts. */
import { orderForPromotion } from './candidates.js';
import {
  isLeaving,
  onlineHolders,
  type MemberState,
  type RoleStep,
  type RoleTargets,
} from './cluster-state.js';
import { mayAddVoter } from './guards.js';

/** A smaller cluster keeps a single voter, because two voters tolerate no failure: a quorum needs both. */
export const SMALLEST_REPLICATED_CLUSTER = 3;

/**
 * The changes that the starting node `selfId` requests from the leader, in order. Empty if it keeps its role.
 *
 * If there is only one voter, another member becomes the second voter, and this node the third. Two voters tolerate no
 * failure, and a node that has just joined may still be removed again. If no other member is online and staying, the
 * node waits for the leader's adjustment.
 */
export function decideAssume(
  members: readonly MemberState[],
  selfId: bigint,
  targets: RoleTargets,
): readonly RoleStep[] {
  const self = members.find(({ id }) => id === selfId);
  if (members.length < SMALLEST_REPLICATED_CLUSTER || self === undefined) return [];
  if (self.role !== 'spare' || isLeaving(self)) return [];
  const voters = onlineHolders(members, 'voter');
  const standBys = onlineHolders(members, 'stand-by');
  if (voters.length >= targets.voters) {
    if (standBys.length >= targets.standBys) return [];
    return [{ role: 'stand-by', candidates: [self], reason: 'too few stand-bys are online' }];
  }
  // The leader's adjustment must demote an offline voter first.
  if (!mayAddVoter(members)) return [];
  const reason = 'too few voters are online';
  const selfPromotion: RoleStep = { role: 'voter', candidates: [self], reason };
  if (voters.length !== 1) return [selfPromotion];
  const others = members.filter(
    (member) =>
      member.online && member.role !== 'voter' && member.id !== selfId && !isLeaving(member),
  );
  if (others.length === 0) return [];
  const candidates = orderForPromotion(others, [...voters, self]);
  return [{ role: 'voter', candidates, reason }, selfPromotion];
}
