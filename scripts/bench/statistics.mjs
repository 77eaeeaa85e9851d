/** Computes throughput and percentiles from a list of latencies. */

/**
 * @param {number[]} latencies milliseconds
 * @param {number} elapsedMs duration of the measurement
 * @param {number} failed number of failed attempts
 * @param {number} [cpuMicros] total CPU time of the measured processes
 */
export function summarize(latencies, elapsedMs, failed, cpuMicros) {
  const sorted = Float64Array.from(latencies).sort();
  const at = (part) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? NaN;
  return {
    operations: sorted.length,
    failed,
    perSecond: sorted.length / (elapsedMs / 1000),
    p50: at(0.5),
    p99: at(0.99),
    max: at(1),
    ...(cpuMicros === undefined ? {} : { cpuMicros: cpuMicros / sorted.length }),
  };
}
