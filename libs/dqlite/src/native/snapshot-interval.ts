/** Spreads the snapshots of the nodes over time. The pinned engine derives the interval itself (`snapshot-policy.c`). */

/**
 * All nodes have the same log. With equal intervals they would all write snapshots at once, and no quorum would have a
 * free disk. Each node therefore lengthens its interval by a different amount, up to this fraction.
 */
const SPREAD = 1 / 2;

/** The factor by which a node lengthens its interval. Different ids usually give well separated factors. */
export function intervalScale(id: bigint): number {
  return 1 + (SPREAD * Number(BigInt.asUintN(32, id ^ (id >> 32n)))) / 2 ** 32;
}
