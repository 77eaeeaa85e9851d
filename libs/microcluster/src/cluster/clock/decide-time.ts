/** Derives the cluster's time from the readings of several clocks. Pure. */
import { isPlausibleTime } from '../../protocol/time.js';

/**
 * The bounds of the current time, in milliseconds since 1970. They are about a second apart, unless there is no majority
 * among clocks that disagree.
 */
export interface ClusterTime {
  /** Use it to decide whether a deadline has passed. */
  readonly earliest: number;
  /** Use it to compute a deadline. */
  readonly latest: number;
}

/** A clock counts as wrong if it differs from the cluster's time by more than this, in milliseconds. */
export const CLOCK_TOLERANCE_MS = 30_000;
/** Two successive readings of a clock that was not stepped differ by less than this, in milliseconds. */
export const NOISE_MS = 5_000;

/**
 * The median of the readings, or the range between the two middle ones. If fewer than half of the clocks are wrong, or
 * exactly half, it therefore contains a right one. Clocks that have lost their time count only if all have.
 *
 * @param readings at least one
 */
export function decideTime(readings: readonly ClusterTime[]): ClusterTime {
  const counted = countedOf(readings);
  const middle = Math.floor((counted.length - 1) / 2);
  const ascending = counted.map(({ earliest }) => earliest).toSorted((a, b) => a - b);
  const descending = counted.map(({ latest }) => latest).toSorted((a, b) => b - a);
  return {
    earliest: Math.max(...ascending.slice(0, middle + 1)),
    latest: Math.min(...descending.slice(0, middle + 1)),
  };
}

/**
 * The time on which most clocks agree, and at least two. In a tie, the clocks that are nearest to `last` decide, if they
 * agree with it and with each other.
 *
 * @param last the previous result, advanced to the present
 */
export function majorityTime(
  readings: readonly ClusterTime[],
  last?: ClusterTime,
): ClusterTime | undefined {
  const counted = countedOf(readings);
  const median = decideTime(counted);
  const votes = counted.filter((reading) => agreesWith(reading, median)).length;
  if (isNarrow(median) && votes > Math.max(1, counted.length / 2)) return median;
  if (last === undefined) return undefined;
  const nearestMs = Math.min(...counted.map((reading) => gapMs(reading, last)));
  const kept = decideTime(counted.filter((it) => gapMs(it, last) <= nearestMs + NOISE_MS));
  return isNarrow(kept) && agreesWith(kept, last) ? kept : undefined;
}

function countedOf(readings: readonly ClusterTime[]): readonly ClusterTime[] {
  const plausible = readings.filter(({ latest }) => isPlausibleTime(latest));
  return plausible.length > 0 ? plausible : readings;
}

function isNarrow({ earliest, latest }: ClusterTime): boolean {
  return latest - earliest <= CLOCK_TOLERANCE_MS;
}

/** Whether a clock's reading can be right, given the cluster's time. */
export function agreesWith(reading: ClusterTime, time: ClusterTime): boolean {
  return gapMs(reading, time) <= CLOCK_TOLERANCE_MS;
}

/** The distance between two ranges, or 0 if they overlap. */
export function gapMs(a: ClusterTime, b: ClusterTime): number {
  return Math.max(0, a.earliest - b.latest, b.earliest - a.latest);
}

export function shifted({ earliest, latest }: ClusterTime, ms: number): ClusterTime {
  return { earliest: earliest + ms, latest: latest + ms };
}
