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

/**
 * The median of the readings, or the range between the two middle ones. If fewer than half of the clocks are wrong, or
 * exactly half, it therefore contains a right one. Clocks that have lost their time count only if all have.
 */
export function decideTime(readings: readonly [ClusterTime, ...ClusterTime[]]): ClusterTime {
  const plausible = readings.filter(({ latest }) => isPlausibleTime(latest));
  const counted = plausible.length > 0 ? plausible : readings;
  const middle = Math.floor((counted.length - 1) / 2);
  const ascending = counted.map(({ earliest }) => earliest).toSorted((a, b) => a - b);
  const descending = counted.map(({ latest }) => latest).toSorted((a, b) => b - a);
  return {
    earliest: Math.max(...ascending.slice(0, middle + 1)),
    latest: Math.min(...descending.slice(0, middle + 1)),
  };
}

/** Whether a clock's reading can be right, given the cluster's time. */
export function agreesWith(reading: ClusterTime, { earliest, latest }: ClusterTime): boolean {
  return (
    reading.latest >= earliest - CLOCK_TOLERANCE_MS &&
    reading.earliest <= latest + CLOCK_TOLERANCE_MS
  );
}

export function shifted({ earliest, latest }: ClusterTime, ms: number): ClusterTime {
  return { earliest: earliest + ms, latest: latest + ms };
}
