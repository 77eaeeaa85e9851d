/** Describes the use of the write lock from periodic samples. Pure. */
import {
  longestHolders,
  WRITE_LOAD_SECONDS,
  type WriteLoadReport,
} from '../../protocol/write-load.js';

export const WINDOW_MS = WRITE_LOAD_SECONDS * 1_000;
/** Writers that wait this long count as waiting. */
const LONG_WAIT_MS = 1_000;
/** A member that rejects requests does so for about this long after each one. */
const REJECTING_MS = 1_000;
const MAX_HOLDERS = 5;

/** All times are in milliseconds. */
export interface Sample {
  readonly at: number;
  /** The time since the previous sample. */
  readonly ms: number;
  /** How long the oldest writer had waited. */
  readonly waitMs: number;
  /** The requests that were rejected since the previous sample. */
  readonly rejected: number;
  /** The writers of this member that held the lock. There are several while shared commits are replicated. */
  readonly holders: readonly string[];
}

/** @returns `undefined` if nothing has used the lock. A burst is too short to count as an overload. */
export function summarizeSamples(samples: readonly Sample[]): WriteLoadReport | undefined {
  let rejectedAt = -Infinity;
  const overloaded = samples.filter(({ at, waitMs, rejected }) => {
    if (rejected > 0) rejectedAt = at;
    return waitMs >= LONG_WAIT_MS || at - rejectedAt < REJECTING_MS;
  });
  const held = samples.flatMap(({ ms, holders }) =>
    holders.map((name) => ({ name, held_ms: ms / holders.length })),
  );
  const holders = longestHolders(held).slice(0, MAX_HOLDERS);
  if (sum(overloaded.map(({ ms }) => ms)) < WINDOW_MS / 2)
    return holders.length === 0 ? undefined : { holders };
  const waits = overloaded.map(({ waitMs }) => waitMs).toSorted((a, b) => a - b);
  const overload = {
    wait_ms: Math.round(waits[waits.length >> 1] ?? 0),
    rejected: sum(samples.map(({ rejected }) => rejected)),
  };
  return { overload, holders };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
