/** Plans the removal of a member as a sequence of safe single steps (dqlite-protocol.md, "Membership"). */
import { demoteOfflineVoter, voterCandidates } from './candidates.js';
import {
  attainableVoters,
  onlineHolders,
  SMALLEST_REPLICATED_CLUSTER,
  type MemberState,
} from './cluster-state.js';
import { rankSuccessors } from './leader-rank.js';
import { mayAddVoter, mayStopVoting } from './guards.js';

/** A step that demotes or removes a member. */
export type Departure =
  /** Demote a voter: either the target, or an offline voter that blocks its removal. */
  | { readonly kind: 'demote'; readonly member: MemberState }
  /** Remove the target, which is not a voter, from the Raft configuration. */
  | { readonly kind: 'remove'; readonly member: MemberState };

/** The next step in the removal of a member. */
export type RemovalStep =
  /** The target is not a member, so the removal is complete. */
  | { readonly kind: 'done' }
  /**
   * Promote the first possible candidate, because the cluster needs another voter first. If no promotion succeeds,
   * continue with `otherwise`, if it is set.
   */
  | {
      readonly kind: 'promote';
      readonly candidates: readonly MemberState[];
      readonly otherwise: Departure | undefined;
    }
  /** Transfer leadership from the target to the first possible candidate. */
  | { readonly kind: 'transfer'; readonly candidates: readonly MemberState[] }
  | Departure
  /** The removal is impossible in the cluster's current state. */
  | { readonly kind: 'refuse'; readonly reason: string };

/**
 * The next step in removing `targetId`. Call it again after each step with the current members and leader. Any member
 * can therefore resume an interrupted removal.
 *
 * @param voters - the target number of voters
 */
export function decideRemoval(
  members: readonly MemberState[],
  targetId: bigint,
  leaderId: bigint,
  voters = SMALLEST_REPLICATED_CLUSTER,
): RemovalStep {
  const target = members.find(({ id }) => id === targetId);
  if (target === undefined) return { kind: 'done' };
  if (members.length < 2) return { kind: 'refuse', reason: 'it is the only member' };
  const others = members.filter(({ id }) => id !== targetId);
  if (targetId === leaderId) {
    const successors = rankSuccessors(members, targetId);
    if (successors.length > 0) return { kind: 'transfer', candidates: successors };
    return promoteSuccessor(members, others, leaderId);
  }
  if (target.role === 'voter' && !mayStopVoting(members, target)) {
    return replaceVote(members, others, leaderId);
  }
  const departure: Departure = {
    kind: target.role === 'voter' ? 'demote' : 'remove',
    member: target,
  };
  // Restore the number of voters first. Otherwise the cluster would tolerate one failure less until the next round.
  const needsAnotherVoter =
    others.length >= SMALLEST_REPLICATED_CLUSTER &&
    onlineHolders(others, 'voter').length < attainableVoters(others, voters);
  const successor =
    needsAnotherVoter && mayAddVoter(members) ? promoteOneOf(others, departure) : undefined;
  return successor ?? departure;
}

/**
 * The step that provides a voter to succeed a leader that is being removed. As always, an offline voter is demoted
 * before a voter is added. If no member can be promoted, the offline voter keeps its role.
 */
function promoteSuccessor(
  members: readonly MemberState[],
  others: readonly MemberState[],
  leaderId: bigint,
): RemovalStep {
  if (voterCandidates(others, []).length === 0) {
    return { kind: 'refuse', reason: 'no other member is online to lead' };
  }
  return replaceVote(members, others, leaderId);
}

/** The step that frees a voter whose vote is needed for a quorum: promote a replacement, or demote an offline voter. */
function replaceVote(
  members: readonly MemberState[],
  others: readonly MemberState[],
  leaderId: bigint,
): RemovalStep {
  const [lost] = demoteOfflineVoter(members, leaderId)?.candidates ?? [];
  const demotion: Departure | undefined = lost && { kind: 'demote', member: lost };
  const promotion = mayAddVoter(members) ? promoteOneOf(others) : undefined;
  return promotion ?? demotion ?? { kind: 'refuse', reason: 'its vote is needed for a quorum' };
}

function promoteOneOf(
  others: readonly MemberState[],
  otherwise?: Departure,
): RemovalStep | undefined {
  const voters = onlineHolders(others, 'voter');
  const candidates = voterCandidates(others, voters);
  return candidates.length === 0 ? undefined : { kind: 'promote', candidates, otherwise };
}
