/** Decides which other workers a member wakes for the jobs of one name. Pure. See DESIGN.md. */

export interface Demand {
  /** How many jobs could start now, beyond those that this member is about to claim. */
  readonly excess: number;
  /** The number of the job that is next. */
  readonly first: number;
  /** The highest number of any job. */
  readonly newest: number;
}

/** The last wake-up for a name. It has failed if a job up to `newest` is still next at `checkAt`. */
export interface Wakeup {
  readonly newest: number;
  readonly checkAt: number;
  /** How many wake-ups in a row have failed before this one. */
  readonly failures: number;
}

export type IdleWorker = readonly [member: string, freeSlots: number];

/**
 * @param idle the workers that have reported free slots, in the order of their reports
 * @param claimMs how long a woken worker may take to claim a job
 * @returns whom to wake, and the wake-up to pass to the next call
 */
export function decideWakeup(
  { excess, first, newest }: Demand,
  last: Wakeup | undefined,
  idle: readonly IdleWorker[],
  now: number,
  claimMs: number,
): { readonly members: readonly string[] | 'all'; readonly wakeup: Wakeup | undefined } {
  if (excess <= 0) return { members: [], wakeup: undefined };
  const isUnclaimed = last !== undefined && first <= last.newest;
  if (isUnclaimed && now < last.checkAt) return { members: [], wakeup: last };
  const failures = isUnclaimed ? last.failures + 1 : 0;
  const wakeup = { newest, checkAt: now + claimMs, failures };
  const members: string[] = [];
  let slots = 0;
  // Prefer the worker that was busy last, which probably still has its lease.
  for (const [member, freeSlots] of idle.toReversed()) {
    members.push(member);
    slots += freeSlots;
    if (slots >= excess && members.length >= 2 ** failures) return { members, wakeup };
  }
  return { members: 'all', wakeup };
}
