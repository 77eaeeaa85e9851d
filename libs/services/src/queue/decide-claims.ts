/** Decides which jobs a member asks for. Pure. See "Crashes" in DESIGN.md. */
import type { ReadyQueue } from './job-backlog.js';
import type { ActiveJob, Claim } from './job-claims.js';
import type { HandlerSettings } from './queue-options.js';

/** A suspect's last attempt waits until the member's other jobs have ended, or have run this long without a crash. */
export const DRAIN_MS = 10_000;

/** After its first crash, a suspect excludes other jobs only this long. After a second one, it does until it ends. */
export const SEPARATION_MS = 30_000;

function hasCrashedRepeatedly({ suspect }: ActiveJob): boolean {
  return (suspect ?? 0) > 1;
}

export interface Candidate extends ReadyQueue {
  readonly handler: HandlerSettings;
  /** How many more handlers of this name the member may run. */
  readonly freeSlots: number;
}

/**
 * @param running the member's attempts that have not ended
 * @returns the claims in the order in which to send them
 */
export function decideClaims(
  candidates: readonly Candidate[],
  running: readonly { readonly job: ActiveJob; readonly startedAt: number }[],
  now: number,
): Claim[] {
  const suspects = running.filter(({ job }) => job.suspect);
  const separated = suspects.filter(
    ({ job, startedAt }) => hasCrashedRepeatedly(job) || now - startedAt < SEPARATION_MS,
  );
  if (separated.some(({ job }) => job.attempt >= job.maxAttempts)) return [];
  const open = candidates.filter(({ freeSlots }) => freeSlots > 0);
  for (const queue of open) {
    const { suspect, handler } = queue;
    if (suspect === null || suspect.running >= (handler.clusterConcurrency ?? Infinity)) continue;
    if ((suspect.crashes > 1 ? suspects : separated).length > 0) continue;
    const mustDrain =
      suspect.isLastAttempt && running.some(({ startedAt }) => now - startedAt < DRAIN_MS);
    return mustDrain
      ? []
      : [{ handler, count: 1, suspect: suspect.number, boundName: boundNameOf(queue) }];
  }
  // The name with the oldest job goes first, so that one name cannot keep a concurrency key from the others.
  const due = open
    .filter((queue) => firstNumber(queue) < Infinity)
    .toSorted((a, b) => firstNumber(a) - firstNumber(b));
  // A handler's bound jobs share its slots with the others, so one claim covers both.
  const claims = new Map<HandlerSettings, Claim>();
  for (const queue of due) {
    const { handler, freeSlots } = queue;
    const boundName = boundNameOf(queue) ?? claims.get(handler)?.boundName;
    claims.set(handler, { handler, count: freeSlots, boundName });
  }
  return [...claims.values()];
}

function boundNameOf({ member, storedName }: ReadyQueue): string | undefined {
  return member === undefined ? undefined : storedName;
}

function firstNumber({ waiting, blocked }: ReadyQueue): number {
  return Math.min(waiting ?? Infinity, blocked ?? Infinity);
}
