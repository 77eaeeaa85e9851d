/** Decides which role a node assumes when it starts. */
import type { NodeInfo, NodeRole } from '../../values.js';
import { orderForPromotion } from './candidates.js';
import {
  attainableVoters,
  isLeaving,
  lacksLog,
  onlineHolders,
  SMALLEST_REPLICATED_CLUSTER,
  type MemberState,
  type RoleStep,
  type RoleTargets,
} from './cluster-state.js';
import { mayAddVoter } from './guards.js';

/**
 * Whether `selfId` is a spare, and the configuration lacks a voter or a stand-by. Otherwise a starting node need not
 * probe any member: the leader's adjustment replaces those that are offline.
 */
export function hasVacancyFor(
  members: readonly NodeInfo[],
  selfId: bigint,
  targets: RoleTargets,
): boolean {
  const count = (role: NodeRole): number => members.filter((member) => member.role === role).length;
  const isSpare = members.some(({ id, role }) => id === selfId && role === 'spare');
  return isSpare && (count('voter') < targets.voters || count('stand-by') < targets.standBys);
}

/** Whether only one voter is online. Otherwise {@link decideAssume} can do without the other spares. */
export function needsSecondVoter(members: readonly MemberState[]): boolean {
  return onlineHolders(members, 'voter').length === 1;
}

/**
 * The changes that the starting node `selfId` requests from the leader, in order. Empty if it keeps its role.
 *
 * If two voters are missing, another member is promoted first. An even number of voters tolerates no further failure,
 * and a node that has just joined may still be removed again. If no other member is online and staying, the node waits
 * for the leader's adjustment.
 */
export function decideAssume(
  members: readonly MemberState[],
  selfId: bigint,
  targets: RoleTargets,
): readonly RoleStep[] {
  const self = members.find(({ id }) => id === selfId);
  if (members.length < 2 || self === undefined) return [];
  // With a leader that reports the logs, a spare becomes a stand-by on its way to a vote.
  const isCandidate = self.role === 'spare' || (self.role === 'stand-by' && self.log !== undefined);
  if (!isCandidate || isLeaving(self)) return [];
  const voters = onlineHolders(members, 'voter');
  const standBys = onlineHolders(members, 'stand-by');
  const missing = attainableVoters(members, targets.voters) - voters.length;
  if (missing <= 0 || members.length < SMALLEST_REPLICATED_CLUSTER) {
    if (self.role === 'stand-by' || standBys.length >= targets.standBys) return [];
    return [{ role: 'stand-by', candidates: [self], reason: 'too few stand-bys are online' }];
  }
  // Assume no role until the leader's adjustment has demoted an offline voter.
  if (!mayAddVoter(members)) return [];
  const reason = 'too few voters are online';
  const selfPromotion: RoleStep = { role: 'voter', candidates: [self], reason };
  if (missing % 2 === 1) return [selfPromotion];
  const others = members.filter(
    (member) =>
      member.online && member.role !== 'voter' && member.id !== selfId && !isLeaving(member),
  );
  if (others.length === 0) return [];
  const candidates = orderForPromotion(others, [...voters, self]).toSorted(
    (a, b) => Number(lacksLog(a)) - Number(lacksLog(b)),
  );
  return [{ role: 'voter', candidates, reason }, selfPromotion];
}
