/** Measures the CPU time of processes, which is largely independent of other load on the machine. */
import { readFileSync, readdirSync } from 'node:fs';

const MICROS_PER_TICK = 10_000;

/**
 * Starts a measurement.
 *
 * @param {readonly number[]} pids processes that run until the measurement ends
 * @returns {() => number} returns the microseconds that all their threads have used since this call
 */
export function startCounting(pids) {
  const before = pids.map(cpuMicrosOf);
  return () =>
    pids.reduce((total, pid, at) => total + Math.max(0, cpuMicrosOf(pid) - before[at]), 0);
}

/** Since the process has started. */
export const cpuMicrosOf = (pid) => schedulerCount(pid, 0) / 1000;
/** How often a thread of the process has been given a CPU. */
export const wakeUpsOf = (pid) => schedulerCount(pid, 2);

function schedulerCount(pid, field) {
  try {
    return readdirSync(`/proc/${pid}/task`)
      .map((thread) =>
        Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ')[field]),
      )
      .reduce((a, b) => a + b, 0);
  } catch {
    // The thread or process has exited, or the kernel has no scheduler statistics.
    return 0;
  }
}

/**
 * Like {@link startCounting}, but includes child processes, even those that start or exit during the measurement. The
 * resolution is 10 ms per process.
 */
export function startCountingWithChildren(pids) {
  const before = ticksWithChildren(pids);
  return () => (ticksWithChildren(pids) - before) * MICROS_PER_TICK;
}

function ticksWithChildren(pids) {
  let ticks = 0;
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const fields = statOf(pid);
    if (!pids.includes(pid) && !pids.includes(Number(fields[1]))) continue;
    // User and system time of the process, and of its children that have exited.
    for (const field of fields.slice(11, 15)) ticks += Number(field);
  }
  return ticks;
}

/** The fields of /proc/PID/stat that follow the name, or none if the process has exited. */
function statOf(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
}
