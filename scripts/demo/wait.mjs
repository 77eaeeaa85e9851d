/** Polls for a condition with a timeout. */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 100;

/**
 * Calls `question` until it returns a value other than undefined.
 *
 * @template T
 * @param {string} what describes the condition in the timeout error
 * @param {number} limitMs
 * @param {() => Promise<T | undefined>} question an error counts as "not yet"
 * @returns {Promise<T>}
 */
export async function waitFor(what, limitMs, question) {
  const deadline = performance.now() + limitMs;
  let reason = '';
  for (;;) {
    try {
      const answer = await question();
      if (answer !== undefined) return answer;
    } catch (error) {
      reason = ` (${error.message})`;
    }
    if (performance.now() > deadline) {
      throw new Error(`timed out after ${limitMs / 1000} s waiting until ${what}${reason}`);
    }
    await sleep(POLL_MS);
  }
}
