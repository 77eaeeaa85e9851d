/** Polls for a condition with a timeout, and reports the last failure. */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 50;

/**
 * Retries `attempt` until it does not throw.
 *
 * @param what completes the message "timed out waiting for ..."
 * @param timeoutMs the timeout
 * @returns the result of the successful attempt
 */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  attempt: () => T | Promise<T>,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) {
        const reason = error instanceof Error ? error.message : String(error);
        throw new Error(`timed out after ${timeoutMs / 1000} s waiting for ${what}: ${reason}`, {
          cause: error,
        });
      }
    }
    await sleep(POLL_MS);
  }
}
