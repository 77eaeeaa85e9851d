/** Decides which members take over from a node that is about to stop. */
import { demoteOfflineVoter, orderForPromotion, stepOf, voterCandidates } from './candidates.js';
import { promotable, type MemberState, type RoleStep } from './cluster-state.js';
import { mayAddVoter, mayStopVoting } from './guards.js';

/**
 * The promotion that gives the role of `selfId` to another node, or `undefined` if it is a spare or has no replacement.
 * Stand-bys are preferred to spares as a voter's replacement, and nodes that are about to stop are skipped. If the
 * online voters would not be a quorum with the successor added, this returns the demotion of an offline voter first.
 */
export function decideSuccession(
  members: readonly MemberState[],
  selfId: bigint,
  leaderId: bigint,
): RoleStep | undefined {
  const self = members.find(({ id }) => id === selfId);
  if (self === undefined || self.role === 'spare') return undefined;
  const others = members.filter(({ id }) => id !== selfId);
  const staying = promotable(others, self.role);
  const candidates =
    self.role === 'voter'
      ? voterCandidates(others, staying)
      : orderForPromotion(promotable(others, 'spare'), staying);
  if (self.role === 'voter' && candidates.length > 0 && !mayAddVoter(members)) {
    return demoteOfflineVoter(members, leaderId);
  }
  return stepOf(self.role, candidates, `takes over from a ${self.role} that stops`);
}

/**
 * Whether `selfId` may become a spare after its role was taken over. It must not be the leader, and its vote must not
 * be needed for a quorum.
 */
export function mayRetire(
  members: readonly MemberState[],
  selfId: bigint,
  leaderId: bigint,
): boolean {
  const self = members.find(({ id }) => id === selfId);
  if (self === undefined || self.role === 'spare' || selfId === leaderId) return false;
  return mayStopVoting(members, self);
}
