/**
 * Detects that this node was removed from the cluster, which the leader does not announce (dqlite-protocol.md,
 * "Membership").
 */

export class Absence {
  /** When this node was first missing from the leader's member list, in milliseconds on a monotonic clock. */
  #since: number | undefined;

  /**
   * @param graceMs how long the node must be missing from the leader's list. This must exceed the election timeout: a
   * partitioned leader may not know yet that the node was added, and steps down within that time.
   */
  constructor(private readonly graceMs: number) {}

  /** Records another check of the leader's list, and returns whether this node was removed. */
  observe(isListed: boolean, now: number): boolean {
    this.#since = isListed ? undefined : (this.#since ?? now);
    return this.#since !== undefined && now - this.#since >= this.graceMs;
  }
}
