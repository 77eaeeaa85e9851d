/** Spreads the members' attempts at work that only one of them can get, such as a job or a planned run. */
import type { ClusterState } from '@microcluster/nest';

/** Each member adds the duration of a claim to the range, so that few attempt it before the first has succeeded. */
const MIN_CLAIM_MS = 10;
const MAX_DELAY_MS = 20_000;
/** Up to this many members, it costs little if all of them react to the same event. */
export const SMALL_CLUSTER = 3;

/**
 * A random delay in milliseconds. Its range grows with the cluster, so the shortest of all members' delays does not.
 *
 * @param claimMs how long an attempt takes, if that is known
 */
export function contentionDelayMs(
  { trustedMembers }: Pick<ClusterState, 'trustedMembers'>,
  claimMs = 0,
): number {
  const further = Math.max(0, trustedMembers.length - SMALL_CLUSTER);
  return Math.random() * Math.min(further * Math.max(claimMs, MIN_CLAIM_MS), MAX_DELAY_MS);
}
