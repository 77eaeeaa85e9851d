/** Polls for a condition with a timeout. */
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Calls `probe` until it returns a value other than undefined.
 *
 * @template T
 * @param {string} what describes the condition in the timeout error
 * @param {number} timeoutMs
 * @param {() => Promise<T | undefined>} probe an error counts as "not yet"
 * @param {{pollMs?: number, maxPollMs?: number, preposition?: string}} [options] The pause between two probes is a tenth
 *   of the time that has passed, from `pollMs` up to `maxPollMs`. `preposition` precedes `what` in the error.
 * @returns {Promise<T>}
 */
export async function waitFor(
  what,
  timeoutMs,
  probe,
  { pollMs = 100, maxPollMs = pollMs, preposition = 'until' } = {},
) {
  const start = performance.now();
  let cause;
  for (;;) {
    try {
      const result = await probe();
      if (result !== undefined) return result;
    } catch (error) {
      cause = error;
    }
    const elapsedMs = performance.now() - start;
    if (elapsedMs > timeoutMs) {
      const reason = cause ? ` (${cause.message ?? cause})` : '';
      const message = `timed out after ${timeoutMs / 1000} s waiting ${preposition} ${what}${reason}`;
      throw new Error(message, { cause });
    }
    await sleep(Math.min(maxPollMs, Math.max(pollMs, elapsedMs / 10)));
  }
}
