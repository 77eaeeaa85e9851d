/** A fault that can be injected into a cluster and healed. */
import type { FaultCluster } from '../cluster/fault-cluster.js';
import type { Member } from '../cluster/member.js';
import type { MembershipLog } from '../membership-log.js';
import type { Random } from '../random.js';

/** The context in which a fault runs. */
export interface FaultContext {
  readonly cluster: FaultCluster;
  readonly random: Random;
  readonly membership: MembershipLog;
  /** Whether it is the only fault of its step. */
  readonly isAlone: boolean;
  /** Members that another simultaneous fault already affects. */
  readonly taken: Set<Member>;
  /** Whether another simultaneous fault has cut a link. */
  isPartitioned?: boolean;
  /** Whether another simultaneous fault has damaged a disk, or made one fail or hang. */
  hasBadDisk?: boolean;
  /** Set by a fault that leaves a quorum: the serving members that must keep writing, unless another fault interferes. */
  survivors?: readonly Member[];
  /** Set by a fault that lets no machine reach a quorum, so that the witness must keep leading. */
  needsWitnessAsLeader?: boolean;
}

/** Heals the fault. Resolves when the member runs again or the network is restored. Called once. */
export type Heal = () => Promise<void>;

export interface Fault {
  readonly name: string;
  /** Member faults are healed last, because a restarting member may need the network and the other members' disks. */
  readonly concerns: 'network' | 'disks' | 'members';
  /** Whether this machine and this cluster allow it. */
  isPossible(cluster: FaultCluster): boolean;
  /** Resolves when the fault is in effect. If it rejects, there is nothing to heal. */
  begin(context: FaultContext): Promise<Heal>;
}

export const always = (): boolean => true;
export const nothingToHeal: Heal = async () => {};

/** Picks a member that no other fault affects, and reserves it until the faults are healed. */
export function take(
  context: FaultContext,
  candidates: readonly Member[] = context.cluster.members,
): Member {
  const free = candidates.filter((member) => !context.taken.has(member));
  if (free.length === 0) throw new Error('every member is affected by another fault');
  const victim = context.random.pick(free);
  context.taken.add(victim);
  return victim;
}

/** How long to look for the leader before the fault is skipped. */
export const LEADER_TIMEOUT_MS = 15_000;

export async function takeLeader(context: FaultContext): Promise<Member> {
  return take(context, [await context.cluster.leader(LEADER_TIMEOUT_MS)]);
}

/** Picks a follower that serves the application. */
export async function takeFollower(context: FaultContext): Promise<Member> {
  const leader = await context.cluster.leader(LEADER_TIMEOUT_MS);
  return take(
    context,
    context.cluster.serving.filter((member) => member !== leader),
  );
}
