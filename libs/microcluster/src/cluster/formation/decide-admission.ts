/** Decides whether a member admits a machine that knows the secret, and when a new cluster is complete. Pure. */
import { SMALLEST_REPLICATED_CLUSTER, voterCountFor } from '@microcluster/dqlite/internal';
import type { Admission } from './messages.js';

/** The names that the cluster knows. */
export interface Roster {
  /** The members whose join is complete. */
  readonly members: readonly string[];
  /** The members whose join is in progress, or was interrupted. */
  readonly joining: readonly string[];
  /** The machines that have just received a token, and are about to join. */
  readonly invited: readonly string[];
  /** The former members that no operator has admitted again. */
  readonly removed: readonly string[];
}

/** Returns why the machine `name` gets no token, or `undefined` if it gets one. */
export function decideRefusal(
  name: string,
  { members, joining, invited, removed }: Roster,
): Exclude<Admission, { kind: 'token' }> | undefined {
  const isApplicant = (other: string) => isSameName(other, name);
  if (members.some(isApplicant)) return { kind: 'name-taken' };
  if (removed.some(isApplicant)) return { kind: 'removed' };
  if (joining.some(isApplicant)) {
    return {
      kind: 'later',
      reason: `the leader has not yet removed an interrupted join of ${name}`,
    };
  }
  // Admit one joiner at a time. Two would both become voters, and if both rolled back, the quorum would be lost for good.
  const [earlier] = [...joining, ...invited].filter((other) => !isApplicant(other));
  if (members.length === 1 && earlier !== undefined) {
    return { kind: 'later', reason: `${earlier} joins first` };
  }
  return undefined;
}

/** Member names are host names, which do not differ by case. */
export function isSameName(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}

/** The size of a cluster, counting only members whose join is complete. */
export interface ClusterSize {
  readonly members: number;
  readonly voters: number;
}

/** The size at which a cluster with this many founders has all the redundancy that it can have. */
export function expectedSize(founders: number, wantedVoters: number): ClusterSize {
  const voters = voterCountFor(founders, wantedVoters);
  return { members: founders < SMALLEST_REPLICATED_CLUSTER ? founders : voters, voters };
}
