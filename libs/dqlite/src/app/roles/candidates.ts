/** Selects and orders the candidates for a promotion or a demotion by failure domain and weight. */
import type { NodeRole } from '../../values.js';
import { holders, lacksLog, promotable, type MemberState, type RoleStep } from './cluster-state.js';
import { mayStopVoting } from './guards.js';

const byBigint = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);

/** A tiebreaker, so that every member reaches the same decision. */
const byId = (a: MemberState, b: MemberState): number => byBigint(a.id, b.id);

/** How many of `nodes` are in each failure domain. */
export function countDomains(nodes: readonly MemberState[]): ReadonlyMap<bigint, number> {
  const counts = new Map<bigint, number>();
  for (const { failureDomain } of nodes) {
    counts.set(failureDomain, (counts.get(failureDomain) ?? 0) + 1);
  }
  return counts;
}

/**
 * Orders `candidates` for a promotion. Nodes in the failure domain with the fewest holders of the role come first, and
 * then nodes with a lower weight.
 */
export function orderForPromotion(
  candidates: readonly MemberState[],
  presentHolders: readonly MemberState[],
): readonly MemberState[] {
  const counts = countDomains(presentHolders);
  const crowding = (node: MemberState): number => counts.get(node.failureDomain) ?? 0;
  return [...candidates].sort(
    (a, b) => crowding(a) - crowding(b) || byBigint(a.weight, b.weight) || byId(a, b),
  );
}

/**
 * The nodes that could be added to `voters`, best first. Stand-bys come before spares, because they already have the
 * log. A stand-by that is behind could not help to commit an entry, so it counts only if it is the only node.
 */
export function voterCandidates(
  members: readonly MemberState[],
  voters: readonly MemberState[],
): readonly MemberState[] {
  return [
    ...orderForPromotion(promotable(members, 'stand-by'), voters).filter(
      ({ log }) => log !== 'behind' || members.length === 1,
    ),
    ...orderForPromotion(promotable(members, 'spare'), voters),
  ];
}

/**
 * Orders `candidates` for a demotion. Nodes in the failure domain with the most holders of the role come first, and
 * then nodes with a higher weight.
 */
export function orderForDemotion(
  candidates: readonly MemberState[],
  presentHolders: readonly MemberState[],
): readonly MemberState[] {
  const counts = countDomains(presentHolders);
  const crowd = (node: MemberState): number => counts.get(node.failureDomain) ?? 0;
  return [...candidates].sort(
    (a, b) => crowd(b) - crowd(a) || byBigint(b.weight, a.weight) || byId(b, a),
  );
}

/** Makes a spare among `nodes` a stand-by, so that it has the log before it gets a vote. */
export function loadLog(nodes: readonly MemberState[]): RoleStep | undefined {
  const spares = nodes.filter((node) => node.role === 'spare' && lacksLog(node));
  return stepOf('stand-by', spares, 'it needs the log before it can vote');
}

/** The change that assigns `role` to one of `candidates`, or `undefined` if there are none. */
export function stepOf(
  role: NodeRole,
  candidates: readonly MemberState[],
  reason: string,
): RoleStep | undefined {
  return candidates.length === 0 ? undefined : { role, candidates, reason };
}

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
