/** The leader's role adjustment, which changes one role at a time. */
import {
  countDomains,
  demoteOfflineVoter,
  loadLog,
  orderForDemotion,
  orderForPromotion,
  stepOf,
  voterCandidates,
} from './candidates.js';
import {
  attainableVoters,
  holders,
  lacksLog,
  onlineHolders,
  promotable,
  SMALLEST_REPLICATED_CLUSTER,
  type MemberState,
  type RoleStep,
  type RoleTargets,
} from './cluster-state.js';
import { isVoteRedundant, mayAddVoter } from './guards.js';

/** Further spares load the log while the first choice is behind, but each costs the leader a copy of the database. */
const MAX_LOADING = 3;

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
  if (members.length < SMALLEST_REPLICATED_CLUSTER) {
    return shrinkToLeader(members, leaderId) ?? adjustStandBys(members, leaderId, targets.standBys);
  }
  const votersOnline = onlineHolders(members, 'voter').length;
  const wanted = attainableVoters(members, targets.voters);
  return (
    spreadVoters(members, wanted) ??
    // An offline voter that has no replacement keeps its role, because it may come back.
    (votersOnline < wanted
      ? replaceVoter(members, leaderId, votersOnline === 1 ? settled : new Set())
      : (demoteSurplusVoter(members, leaderId, wanted) ??
        adjustStandBys(members, leaderId, targets.standBys)))
  );
}

/** The stand-bys that a change of the voters may be waiting for, unless they are known to need long. */
export function awaitedStandBys(members: readonly MemberState[]): readonly MemberState[] {
  return onlineHolders(members, 'stand-by').filter(({ log }) => log === 'missing');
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

/**
 * Promotes a node whose failure domain has at least two voters fewer than another. The surplus voter is then demoted in
 * the domain that has the most. While there is a surplus, only a domain without a voter gets one.
 */
function spreadVoters(members: readonly MemberState[], wanted: number): RoleStep | undefined {
  if (!mayAddVoter(members)) return undefined;
  const voters = onlineHolders(members, 'voter');
  const counts = countDomains(voters);
  const most = Math.max(...counts.values());
  const candidates = voterCandidates(members, voters).filter(({ failureDomain }) => {
    const count = counts.get(failureDomain) ?? 0;
    return count + 2 <= most && (count === 0 || voters.length <= wanted);
  });
  const loaded = candidates.filter((node) => !lacksLog(node));
  return (
    stepOf('voter', loaded, 'a failure domain has too few voters') ??
    loadWithinLimit(members, candidates.slice(0, 1))
  );
}

function loadWithinLimit(
  members: readonly MemberState[],
  nodes: readonly MemberState[],
): RoleStep | undefined {
  const loading = onlineHolders(members, 'stand-by').filter(lacksLog);
  return loading.length < MAX_LOADING ? loadLog(nodes) : undefined;
}

/**
 * Promotes another member to voter. If the online voters would not be a quorum of the enlarged set, an offline voter is
 * demoted first. Otherwise losing the new voter as well would lose the quorum.
 *
 * The voters stay as they are until the new one has the log. If their number grows from an odd one, two nodes must have
 * it, because an even number has a larger quorum and tolerates no further failure.
 */
function replaceVoter(
  members: readonly MemberState[],
  leaderId: bigint,
  settled: ReadonlySet<bigint>,
): RoleStep | undefined {
  const voters = holders(members, 'voter');
  const all = voterCandidates(members, onlineHolders(members, 'voter'));
  const candidates = all.filter((node) => !lacksLog(node));
  const isGrowing = voters.length % 2 === 1 && voters.every(({ online }) => online);
  const needed = isGrowing && members.some(({ log }) => log !== undefined) ? 2 : 1;
  if (candidates.length < needed) return loadWithinLimit(members, all.slice(0, needed));
  if (!mayAddVoter(members)) {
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
  // A stand-by that is loading may be about to become a voter.
  const loaded = online.filter((node) => !lacksLog(node));
  const surplus = loaded.length > wanted ? loaded.filter(({ id }) => id !== leaderId) : [];
  const lost = holders(members, 'stand-by').filter((node) => !node.online);
  return (
    stepOf('spare', orderForDemotion(surplus, online), 'too many stand-bys are online') ??
    stepOf('spare', orderForDemotion(lost, lost), 'a stand-by is offline')
  );
}
