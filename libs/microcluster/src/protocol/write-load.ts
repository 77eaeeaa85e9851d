/** The part of a member's report that describes the use of the write lock. */
import { z } from 'zod';

/** How far back the description looks. */
export const WRITE_LOAD_SECONDS = 20;

export const writeLoadSchema = z.object({
  /** Present if this member's writers have been waiting, or it has rejected requests, for most of the time. */
  overload: z.object({ wait_ms: z.number(), rejected: z.number() }).optional(),
  /** The routes and jobs of this member that have held the lock longest. */
  holders: z.array(z.object({ name: z.string(), held_ms: z.number() })),
});
export type WriteLoadReport = z.output<typeof writeLoadSchema>;
export type LockHolder = WriteLoadReport['holders'][number];

/** Adds up the times of each name, and returns the longest first. */
export function longestHolders(holders: readonly LockHolder[]): LockHolder[] {
  const totals = new Map<string, number>();
  for (const { name, held_ms } of holders) totals.set(name, (totals.get(name) ?? 0) + held_ms);
  return Array.from(totals, ([name, ms]) => ({ name, held_ms: Math.round(ms) })).toSorted(
    (a, b) => b.held_ms - a.held_ms,
  );
}
