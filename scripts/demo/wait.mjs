/** Polls for a condition with a timeout. */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 100;

/**
 * Calls `probe` until it returns a value other than undefined.
 *
 * @template T
 * @param {string} what describes the condition in the timeout error
 * @param {number} timeoutMs
 * @param {() => Promise<T | undefined>} question an error counts as "not yet"
 * @returns {Promise<T>}
 */
export async function waitFor(what, timeoutMs, probe) {
  const deadline = performance.now() + timeoutMs;
  let reason = '';
  for (;;) {
    try {
      const result = await probe();
      if (result !== undefined) return result;
    } catch (error) {
      reason = ` (${error.message})`;
    }
    if (performance.now() > deadline) {
      throw new Error(`timed out after ${timeoutMs / 1000} s waiting until ${what}${reason}`);
    }
    await sleep(POLL_MS);
  }
}
