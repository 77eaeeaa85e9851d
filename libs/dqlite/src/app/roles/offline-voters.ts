/** Demotes unreachable voters. */
import { orderForDemotion, stepOf } from './candidates.js';
import { holders, type MemberState, type RoleStep } from './cluster-state.js';
import { mayStopVoting } from './guards.js';

/**
 * The demotion of an offline voter, or `undefined` if none can be demoted safely.
 *
 * @param leaderId - never demoted, because a leader may be slow to respond to a probe and still be leading
 */
export function demoteOfflineVoter(
  members: readonly MemberState[],
  leaderId: bigint,
): RoleStep | undefined {
  const lost = holders(members, 'voter').filter(
    (voter) => !voter.online && voter.id !== leaderId && mayStopVoting(members, voter),
  );
  return stepOf('spare', orderForDemotion(lost, lost), 'a voter is offline');
}
