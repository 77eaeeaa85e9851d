/** Measures the CPU time of processes, which is largely independent of other load on the machine. */
import { readFileSync, readdirSync } from 'node:fs';

/**
 * Starts a measurement.
 *
 * @param {readonly number[]} pids processes that run until the measurement ends
 * @returns {() => number} returns the microseconds that all their threads have used since this call
 */
export function startCounting(pids) {
  const before = pids.map(nanoseconds);
  return () =>
    pids.reduce((total, pid, at) => total + Math.max(0, nanoseconds(pid) - before[at]), 0) / 1000;
}

function nanoseconds(pid) {
  try {
    return readdirSync(`/proc/${pid}/task`)
      .map((thread) =>
        Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ')[0]),
      )
      .reduce((a, b) => a + b, 0);
  } catch {
    // The thread or process has exited, or the kernel has no scheduler statistics.
    return 0;
  }
}
