/** A sparse histogram of durations. Histograms can be added, which percentiles cannot. */

/** Each bucket is 19% wider than the previous one, so its middle is within 9% of every value in it. */
const BUCKETS_PER_DOUBLING = 4;
const SMALLEST_MS = 0.01;

/** Pairs of a bucket and its count. */
export type Latencies = readonly (readonly [bucket: number, count: number])[];

export function bucketOf(durationMs: number): number {
  return Math.floor(BUCKETS_PER_DOUBLING * Math.log2(Math.max(1, durationMs / SMALLEST_MS)));
}

/** Adds the counts that have the same key. */
export function addCounts<Key>(
  lists: readonly (readonly (readonly [Key, number])[])[],
): [Key, number][] {
  const sums = new Map<Key, number>();
  for (const list of lists) {
    for (const [key, count] of list) sums.set(key, (sums.get(key) ?? 0) + count);
  }
  return [...sums];
}

export function countOf(latencies: Latencies): number {
  return latencies.reduce((sum, [, count]) => sum + count, 0);
}

/**
 * @param fraction 0.5 for the median
 * @returns milliseconds, or `null` for an empty histogram
 */
export function percentile(latencies: Latencies, fraction: number): number | null {
  let remaining = fraction * countOf(latencies);
  for (const [bucket, count] of latencies.toSorted(([a], [b]) => a - b)) {
    remaining -= count;
    if (remaining <= 0) return SMALLEST_MS * 2 ** ((bucket + 0.5) / BUCKETS_PER_DOUBLING);
  }
  return null;
}
