/** Safety checks that every role decision must pass. */
import { holders, onlineHolders, quorumOf, type MemberState } from './cluster-state.js';

/**
 * Whether the cluster stays available if `member` stops voting: at least one voter remains, and a quorum of the
 * remaining voters is online.
 *
 * libdqlite itself even accepts the demotion of the last voter, after which no leader can ever be elected
 * (dqlite-protocol.md, "Membership").
 */
export function mayStopVoting(members: readonly MemberState[], member: MemberState): boolean {
  const voters = holders(members, 'voter');
  if (!voters.some(({ id }) => id === member.id)) return true;
  const remaining = voters.filter(({ id }) => id !== member.id);
  const online = remaining.filter((voter) => voter.online).length;
  return remaining.length > 0 && online >= quorumOf(remaining.length);
}

/**
 * Whether demoting `member` is safe and also preserves fault tolerance. While another voter is offline, the remaining
 * online voters must be a quorum of the current voters too. Used for automatic demotions.
 */
export function isVoteRedundant(members: readonly MemberState[], member: MemberState): boolean {
  if (!mayStopVoting(members, member)) return false;
  const voters = holders(members, 'voter');
  const remaining = voters.filter(({ id }) => id !== member.id);
  const online = remaining.filter((voter) => voter.online).length;
  return !member.online || online === remaining.length || online >= quorumOf(voters.length);
}

/**
 * Whether a voter may be added. The current online voters must be a quorum of the enlarged set by themselves. The new
 * voter may fail at that moment, and until the change is in its log, it does not know that it is a voter and grants no
 * votes (dqlite-protocol.md, "Membership").
 *
 * A single voter cannot meet this condition, but must be allowed to add a second one.
 */
export function mayAddVoter(members: readonly MemberState[]): boolean {
  const voters = holders(members, 'voter').length;
  return voters < 2 || onlineHolders(members, 'voter').length >= quorumOf(voters + 1);
}
