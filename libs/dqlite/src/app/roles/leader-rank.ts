/** The one ranking that decides which voter leads (../leadership/DESIGN.md). Pure. */
import { orderForPromotion } from './candidates.js';
import { promotable, UNFIT_WEIGHT, WITNESS_WEIGHT, type MemberState } from './cluster-state.js';

/** A lower rank is better. A voter that is offline or about to stop has none. */
export const RANK = { preferred: 0, fit: 1, witness: 2, unfit: 3 } as const;
export type Rank = (typeof RANK)[keyof typeof RANK];

/** What the ranking member knows about the voters, in addition to the weights that they declare. */
export interface Observations {
  /** The addresses of voters that may be unfit without declaring it. */
  readonly unfit?: readonly string[];
  /** The address of the voter that receives the clients' requests. */
  readonly preferred?: string | undefined;
}

export function rankOf(
  { address, weight }: Pick<MemberState, 'address' | 'weight'>,
  { unfit = [], preferred }: Observations = {},
): Rank {
  if (weight >= UNFIT_WEIGHT || unfit.includes(address)) return RANK.unfit;
  if (weight === WITNESS_WEIGHT) return RANK.witness;
  return address === preferred ? RANK.preferred : RANK.fit;
}

/** The voters that can take over from a leader that must go, best first. Weights decide within a rank. */
export function rankSuccessors(
  members: readonly MemberState[],
  leaderId: bigint,
  observations?: Observations,
): MemberState[] {
  const candidates = promotable(members, 'voter').filter(({ id }) => id !== leaderId);
  return orderForPromotion(candidates, []).toSorted(
    (a, b) => rankOf(a, observations) - rankOf(b, observations),
  );
}

/** The voters that rank strictly above `leader`, best first. */
export function betterVoters(
  members: readonly MemberState[],
  leader: Pick<MemberState, 'id' | 'address' | 'weight'>,
  observations: Observations,
): MemberState[] {
  return rankSuccessors(members, leader.id, observations).filter(
    (voter) => rankOf(voter, observations) < rankOf(leader, observations),
  );
}
