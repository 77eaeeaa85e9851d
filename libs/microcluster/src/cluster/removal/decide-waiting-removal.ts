/** Decides whether a member may be removed while the database waits for an upgrade. No I/O. */

/** The inputs of the decision, read on the waiting leader. */
export interface WaitingRemovalInput {
  readonly name: string;
  readonly force: boolean;
  /** Whether the member has a row. If it has none, an earlier removal was interrupted. */
  readonly hasRow: boolean;
  /** Whether the member is withdrawing an unfinished join. */
  readonly isWithdrawing: boolean;
  /** The members that the upgrade waits for. */
  readonly blockedBy: readonly string[];
  /** Whether its daemon responds at all. */
  readonly isReachable: boolean;
}

/**
 * An upgrade must not wait forever for a lost machine, and there may be no member left with an open database that could
 * remove it. Such a machine may therefore be removed by force.
 *
 * No other member may be. The application's hooks cannot run on the old schema, so the removal would be incomplete. A
 * member that still runs the old release should be upgraded, not removed by mistake.
 *
 * The exception is a joiner that withdraws, often because of the upgrade. It was never a member, and its token would
 * otherwise stay reserved. Pure.
 *
 * @returns the reason to reject the removal, or `undefined` if it is allowed
 */
export function checkWaitingRemoval(input: WaitingRemovalInput): string | undefined {
  const { name, force, hasRow, isWithdrawing, blockedBy, isReachable } = input;
  if (isWithdrawing) return undefined;
  const waiting = `The database is waiting for an upgrade of ${blockedBy.join(', ')}`;
  if (hasRow && !blockedBy.includes(name)) {
    return `${waiting}, and "${name}" does not block it; remove it when the database is online`;
  }
  if (isReachable) {
    return `${waiting}, and "${name}" is running; upgrade it, or stop its daemon and remove it by force`;
  }
  if (!force) {
    return `${waiting}; until then, a lost member can only be removed by force`;
  }
  return undefined;
}
