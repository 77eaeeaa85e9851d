/** A closed-loop load generator: each worker waits for one operation to finish before it starts the next. */
import { randomBytes } from 'node:crypto';
import { startCounting } from './cpu-time.mjs';
import { summarize } from './statistics.mjs';

/** The sizes that Debian's dqlite-benchmark uses. */
const KEY_BYTES = 32;
const VALUE_BYTES = 1024;
const MAX_ERRORS_SHOWN = 3;

export const CREATE_TABLE = 'CREATE TABLE IF NOT EXISTS model (key TEXT, value TEXT, UNIQUE(key))';
export const WRITE = 'INSERT OR REPLACE INTO model(key, value) VALUES(?, ?)';
export const READ = 'SELECT value FROM model WHERE key = ?';

/** A key and a value of random letters, as in dqlite-benchmark. */
export function randomRow() {
  return [letters(KEY_BYTES), letters(VALUE_BYTES)];
}

/**
 * @param {{workers: number, durationMs: number, operation: () => Promise<unknown>, pids?: readonly number[],
 *   signal?: AbortSignal}} options `signal` ends the load early.
 *   `pids` are the database processes, whose CPU time is added to this process's
 * @returns figures, see statistics.mjs
 */
export async function underLoad({ workers, durationMs, operation, pids = [], signal }) {
  const latencies = [];
  let failed = 0;
  const cpuTime = startCounting([process.pid, ...pids]);
  const began = performance.now();
  const end = began + durationMs;
  const isOver = () => performance.now() >= end || signal?.aborted;
  const worker = async () => {
    while (!isOver()) {
      const start = performance.now();
      try {
        await operation();
        latencies.push(performance.now() - start);
      } catch (error) {
        failed += 1;
        if (failed <= MAX_ERRORS_SHOWN) console.error(`  failed attempt: ${error.message}`);
      }
    }
  };
  await Promise.all(Array.from({ length: workers }, worker));
  return summarize(latencies, performance.now() - began, failed, cpuTime());
}

/** A random string of the given length. */
export function letters(length) {
  return randomBytes(length).toString('base64url').slice(0, length);
}
