/** Polls for a condition, with a timeout that reports the last failure. */
import { performance, sleep as delay } from '@microcluster/dqlite/timers';

/** The interval between attempts, in milliseconds. */
const PAUSE_MS = 25;

/** The wait timed out. The cause is the error of the last attempt. */
export class WaitedInVain extends Error {
  override readonly name = 'WaitedInVain';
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
  limitMs: number,
  attempt: () => Promise<T | undefined>,
): Promise<T> {
  const deadline = performance.now() + limitMs;
  let failure: unknown;
  for (;;) {
    try {
      const found = await within(deadline - performance.now(), attempt());
      if (found !== undefined) return found;
      failure = undefined;
    } catch (error) {
      failure = error;
    }
    if (performance.now() + PAUSE_MS >= deadline) break;
    await delay(PAUSE_MS);
  }
  const reason = failure instanceof Error ? `: ${failure.message}` : '';
  throw new WaitedInVain(`Timed out after ${limitMs} ms waiting for ${what}${reason}`, { cause: failure });
}

/** Enforces the timeout even if an attempt hangs. */
async function within<T>(limitMs: number, attempt: Promise<T>): Promise<T> {
  const given = new AbortController();
  try {
    return await Promise.race([
      attempt,
      delay(Math.max(limitMs, 0), undefined, { signal: given.signal }).then(() => {
        throw new Error('the last attempt did not finish');
      }),
    ]);
  } finally {
    given.abort();
  }
}
