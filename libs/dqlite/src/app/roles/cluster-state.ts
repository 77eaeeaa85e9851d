/** The inputs of role decisions: the members as the leader sees them, and the target numbers. */
import type { NodeInfo, NodeRole } from '../../values.js';

/** A member with the result of its probe. */
export interface MemberState extends NodeInfo {
  /** Whether the member responded to the probe in time. */
  readonly online: boolean;
  /**
   * Nodes in the same domain (a rack or a host) are expected to fail together. For an offline node, the last known
   * value.
   */
  readonly failureDomain: bigint;
  /** Lower weights are promoted first, and higher ones are demoted first. For an offline node, the last known value. */
  readonly weight: bigint;
  /**
   * @internal Whether the node has the leader's log. It is `missing` on a spare and on a new stand-by, and `behind` once
   * loading has taken several seconds. Absent if the leader's build of libdqlite does not report it.
   */
  readonly log?: 'current' | 'missing' | 'behind';
}

/** The target number of nodes in each role. All other nodes are spares. */
export interface RoleTargets {
  /** Odd, and at least 3. */
  readonly voters: number;
  /** At least 0. */
  readonly standBys: number;
}

/** One change to attempt: assign `role` to the first candidate for which that succeeds. */
export interface RoleStep {
  readonly role: NodeRole;
  /** At least one candidate, best first. */
  readonly candidates: readonly MemberState[];
  /** The reason for the change, for the log. */
  readonly reason: string;
}

/**
 * The weight that a node declares when it is about to stop. Go members promote such a node last, and Nest members never
 * promote it.
 */
export const LEAVING_WEIGHT = 2n ** 64n - 1n;

/** The weight of a node that should not lead. */
export const UNFIT_WEIGHT = LEAVING_WEIGHT - 1n;

/** The weight of a fit witness. Members of any release therefore choose it after a fit machine, and before an unfit one. */
export const WITNESS_WEIGHT = UNFIT_WEIGHT - 1n;

/** Whether a node is about to stop. */
export function isLeaving({ weight }: MemberState): boolean {
  return weight === LEAVING_WEIGHT;
}

/** Whether a promotion to voter would have to wait for the node, and block other membership changes meanwhile. */
export function lacksLog({ log = 'current' }: MemberState): boolean {
  return log !== 'current';
}

/**
 * The online members with `role` that may receive another role or leadership. A node that is about to stop is excluded,
 * because it has already handed over and would stop while holding the new role.
 */
export function promotable(
  members: readonly MemberState[],
  role: NodeRole,
): readonly MemberState[] {
  return onlineHolders(members, role).filter((member) => !isLeaving(member));
}

/** A smaller cluster keeps a single voter, because two voters tolerate no failure: a quorum needs both. */
export const SMALLEST_REPLICATED_CLUSTER = 3;

/**
 * The largest odd number of voters, up to `wanted`, that `members` members can provide. An even number tolerates no more
 * failures than the odd number below it.
 */
export function voterCountFor(members: number, wanted: number): number {
  return Math.max(1, Math.min(wanted, members % 2 === 0 ? members - 1 : members));
}

/** The number of voters to aim for, at least 3. An offline voter counts, because it may come back. */
export function attainableVoters(members: readonly MemberState[], wanted: number): number {
  const able = members.filter((it) => it.role === 'voter' || (it.online && !isLeaving(it)));
  return Math.max(SMALLEST_REPLICATED_CLUSTER, voterCountFor(able.length, wanted));
}

/** The quorum size, a majority, for `voters` voters. */
export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** The members that hold `role`. */
export function holders(members: readonly MemberState[], role: NodeRole): readonly MemberState[] {
  return members.filter((member) => member.role === role);
}

/** The members that hold `role` and responded to the probe. */
export function onlineHolders(
  members: readonly MemberState[],
  role: NodeRole,
): readonly MemberState[] {
  return members.filter((member) => member.role === role && member.online);
}
