/** Shows that the silent steps of a setup are still running. */

const INTERVAL_MS = 10_000;

/**
 * Returns a function that waits for a named step. While any step runs, a line names the running ones at intervals.
 *
 * @param {(text: string) => void} log
 * @returns {<T>(name: string, work: T | Promise<T>) => Promise<T>}
 */
export function progress(log) {
  const started = performance.now();
  const running = new Set();
  const report = () => {
    const seconds = Math.round((performance.now() - started) / 1000);
    log(`${seconds} s: waiting for ${new Intl.ListFormat('en').format(running)}`);
  };
  let timer;
  return async (name, work) => {
    if (running.size === 0) timer = setInterval(report, INTERVAL_MS);
    running.add(name);
    try {
      return await work;
    } finally {
      running.delete(name);
      if (running.size === 0) clearInterval(timer);
    }
  };
}
