/** Writes to all members in turn, and tries the next member after a failure. */
import { setTimeout as sleep } from 'node:timers/promises';

const INTERVAL_MS = 10;

/**
 * @template M
 * @param {readonly M[]} members
 * @param {(member: M, value: string) => Promise<unknown>} write rejects unless the member acknowledges the value
 * @param {AbortSignal} signal ends the writes
 * @returns {AsyncGenerator<{value: string, pauseMs: number}>} each acknowledged value, with the time since the last one
 */
export async function* writeWithFailover(members, write, signal) {
  let last = performance.now();
  for (let attempt = 0; !signal.aborted; attempt++) {
    await sleep(INTERVAL_MS);
    const value = `write-${attempt}`;
    try {
      await write(members[attempt % members.length], value);
    } catch {
      continue;
    }
    const pauseMs = performance.now() - last;
    last += pauseMs;
    yield { value, pauseMs };
  }
}
