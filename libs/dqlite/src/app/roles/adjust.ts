/** The leader's role adjustment, which changes one role at a time. */
import { SMALLEST_REPLICATED_CLUSTER } from './assume.js';
import {
  countDomains,
  orderForDemotion,
  orderForPromotion,
  stepOf,
  voterCandidates,
} from './candidates.js';
import {
  holders,
  onlineHolders,
  promotable,
  type MemberState,
  type RoleStep,
  type RoleTargets,
} from './cluster-state.js';
import { isVoteRedundant, mayAddVoter } from './guards.js';
import { demoteOfflineVoter } from './offline-voters.js';

/**
 * The next change toward the target roles, or `undefined` if no change is needed or safe. Call it again after each
 * change, with the updated members. A node that is about to stop keeps its role until it hands over or goes offline,
 * and is never promoted.
 *
 * @param leaderId - the node that decides, which never demotes itself
 * @param settled - the nodes that have not just joined. They are preferred as the second voter, because two voters
 * tolerate no failure, and a node whose join fails is removed again.
 */
export function decideAdjust(
  members: readonly MemberState[],
  leaderId: bigint,
  targets: RoleTargets,
  settled: ReadonlySet<bigint> = new Set(),
): RoleStep | undefined {
  if (members.length < 2) return undefined;
  if (members.length < SMALLEST_REPLICATED_CLUSTER) return shrinkToLeader(members, leaderId);
  const votersOnline = onlineHolders(members, 'voter').length;
  return (
    coverFailureDomain(members) ??
    // An offline voter that has no replacement keeps its role, because it may come back.
    (votersOnline < targets.voters
      ? replaceVoter(members, leaderId, votersOnline === 1 ? settled : new Set())
      : (demoteSurplusVoter(members, leaderId, targets.voters) ??
        adjustStandBys(members, leaderId, targets.standBys)))
  );
}

/** Whether enough voters and stand-bys are online. */
export function hasAllRoles(members: readonly MemberState[], targets: RoleTargets): boolean {
  return (
    onlineHolders(members, 'voter').length >= targets.voters &&
    onlineHolders(members, 'stand-by').length >= targets.standBys
  );
}

/** A cluster of two has one voter. With two voters, the loss of either member would stop the other. */
function shrinkToLeader(members: readonly MemberState[], leaderId: bigint): RoleStep | undefined {
  const others = holders(members, 'voter').filter(({ id }) => id !== leaderId);
  const demotable = others.filter((voter) => isVoteRedundant(members, voter));
  return stepOf('spare', orderForDemotion(demotable, demotable), 'two members have one voter');
}

/** Promotes a node in a failure domain without a voter, if another domain has several voters. */
function coverFailureDomain(members: readonly MemberState[]): RoleStep | undefined {
  const voters = onlineHolders(members, 'voter');
  const covered = countDomains(voters);
  if (!mayAddVoter(members)) return undefined;
  if (![...covered.values()].some((count) => count > 1)) return undefined;
  const uncovered = voterCandidates(members, voters).filter(
    (node) => !covered.has(node.failureDomain),
  );
  return stepOf('voter', uncovered, 'a failure domain has no voter');
}

/**
 * Promotes another member to voter. If the online voters would not be a quorum of the enlarged set, an offline voter is
 * demoted first. Otherwise losing the new voter as well would lose the quorum.
 */
function replaceVoter(
  members: readonly MemberState[],
  leaderId: bigint,
  settled: ReadonlySet<bigint>,
): RoleStep | undefined {
  const candidates = voterCandidates(members, onlineHolders(members, 'voter'));
  if (candidates.length > 0 && !mayAddVoter(members)) {
    const demotion = demoteOfflineVoter(members, leaderId);
    if (demotion !== undefined) return demotion;
  }
  const newcomersLast = [
    ...candidates.filter(({ id }) => settled.has(id)),
    ...candidates.filter(({ id }) => !settled.has(id)),
  ];
  return stepOf('voter', newcomersLast, 'too few voters are online');
}

/** Once enough voters are online, demotes surplus voters, and then offline ones. */
function demoteSurplusVoter(
  members: readonly MemberState[],
  leaderId: bigint,
  wanted: number,
): RoleStep | undefined {
  const online = onlineHolders(members, 'voter');
  const surplus =
    online.length > wanted
      ? online.filter((voter) => voter.id !== leaderId && isVoteRedundant(members, voter))
      : [];
  return (
    stepOf('spare', orderForDemotion(surplus, online), 'too many voters are online') ??
    demoteOfflineVoter(members, leaderId)
  );
}

function adjustStandBys(
  members: readonly MemberState[],
  leaderId: bigint,
  wanted: number,
): RoleStep | undefined {
  const online = onlineHolders(members, 'stand-by');
  if (online.length < wanted) {
    const spares = orderForPromotion(promotable(members, 'spare'), online);
    return stepOf('stand-by', spares, 'too few stand-bys are online');
  }
  const surplus = online.length > wanted ? online.filter(({ id }) => id !== leaderId) : [];
  const lost = holders(members, 'stand-by').filter((node) => !node.online);
  return (
    stepOf('spare', orderForDemotion(surplus, online), 'too many stand-bys are online') ??
    stepOf('spare', orderForDemotion(lost, lost), 'a stand-by is offline')
  );
}
