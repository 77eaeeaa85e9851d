/**
 * Detects that this node was removed from the cluster, which the leader does not announce (dqlite-protocol.md,
 * "Membership").
 */

/** When this node was first missing from the leader's member list, in milliseconds on a monotonic clock. */
export type Absence = { readonly since: number } | undefined;

export interface AbsenceOptions {
  /**
   * How long the node must be missing from the leader's list. This must exceed the election timeout: a partitioned
   * leader may not know yet that the node was added, and steps down within that time.
   */
  readonly graceMs: number;
}

/** Updates the state after another check of the leader's list. */
export function observeAbsence(
  before: Absence,
  isListed: boolean,
  now: number,
  { graceMs }: AbsenceOptions,
): { readonly absence: Absence; readonly isRemoved: boolean } {
  if (isListed) return { absence: undefined, isRemoved: false };
  const since = before?.since ?? now;
  return { absence: { since }, isRemoved: now - since >= graceMs };
}
