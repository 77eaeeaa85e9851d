/** A histogram of durations. Histograms can be added, which percentiles cannot. */

/** Each bucket is 19% wider than the previous one, so its middle is within 9% of every value in it. */
const BUCKETS_PER_DOUBLING = 4;
const SMALLEST_MS = 0.01;
/** The last bucket starts at about 40 minutes, and has no end. */
const BUCKETS = 112;

/** Buckets and their counts, alternating. A day of samples of fifty members has to fit into memory. */
export type Latencies = readonly number[];

/** Collects durations, and other histograms. */
export class Histogram {
  private readonly counts = new Float64Array(BUCKETS);

  record(durationMs: number): void {
    const doublings = Math.log2(Math.max(1, durationMs / SMALLEST_MS));
    this.increase(Math.floor(BUCKETS_PER_DOUBLING * doublings), 1);
  }

  add(latencies: Latencies): this {
    for (let at = 0; at < latencies.length; at += 2) {
      this.increase(latencies[at] ?? 0, latencies[at + 1] ?? 0);
    }
    return this;
  }

  /** Returns the content, and empties the histogram. */
  take(): Latencies {
    const latencies: number[] = [];
    for (const [bucket, count] of this.counts.entries()) {
      if (count > 0) latencies.push(bucket, count);
    }
    this.counts.fill(0);
    return latencies;
  }

  /**
   * @param fraction 0.5 for the median
   * @returns milliseconds, or `null` for an empty histogram
   */
  percentile(fraction: number): number | null {
    let remaining = fraction * this.counts.reduce((sum, count) => sum + count, 0);
    const bucket = this.counts.findIndex((count) => count > 0 && (remaining -= count) <= 0);
    return bucket === -1 ? null : SMALLEST_MS * 2 ** ((bucket + 0.5) / BUCKETS_PER_DOUBLING);
  }

  private increase(bucket: number, count: number): void {
    const at = Math.min(bucket, BUCKETS - 1);
    this.counts[at] = (this.counts[at] ?? 0) + count;
  }
}

export function countOf(latencies: Latencies): number {
  return latencies.reduce((sum, value, at) => (at % 2 === 1 ? sum + value : sum), 0);
}
