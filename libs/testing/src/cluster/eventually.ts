/** Polls for a condition, with a timeout that reports the last failure. */
import { performance, sleep } from '@microcluster/dqlite/internal/timers';

/** The interval between attempts, in milliseconds. */
const POLL_INTERVAL_MS = 25;

/** The wait timed out. The cause is the error of the last attempt. */
export class WaitTimeoutError extends Error {
  override readonly name = 'WaitTimeoutError';
}

/**
 * Retries `attempt` until it resolves with a value other than `undefined`.
 *
 * @param what completes the message "Timed out waiting for ..."
 * @param timeoutMs in milliseconds
 * @throws WaitTimeoutError
 */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  attempt: () => Promise<T | undefined>,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let failure: unknown;
  for (;;) {
    try {
      const found = await within(deadline - performance.now(), attempt());
      if (found !== undefined) return found;
      failure = undefined;
    } catch (error) {
      failure = error;
    }
    if (performance.now() + POLL_INTERVAL_MS >= deadline) break;
    await sleep(POLL_INTERVAL_MS);
  }
  const reason = failure instanceof Error ? `: ${failure.message}` : '';
  throw new WaitTimeoutError(`Timed out after ${timeoutMs} ms waiting for ${what}${reason}`, {
    cause: failure,
  });
}

/** Enforces the timeout even if an attempt hangs. */
async function within<T>(timeoutMs: number, attempt: Promise<T>): Promise<T> {
  const finished = new AbortController();
  try {
    return await Promise.race([
      attempt,
      sleep(Math.max(timeoutMs, 0), { signal: finished.signal }).then(() => {
        throw new Error('the last attempt did not finish');
      }),
    ]);
  } finally {
    finished.abort();
  }
}
