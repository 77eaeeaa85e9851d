import { waitFor } from '../../scripts/demo/wait.mjs';

/**
 * Retries `attempt` until it does not throw, and returns its result. A timeout reports the last failure.
 *
 * @param what completes the message "timed out waiting for ..."
 */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  attempt: () => T | Promise<T>,
): Promise<T> {
  const probe = async () => ({ result: await attempt() });
  return (await waitFor(what, timeoutMs, probe, { pollMs: 50, preposition: 'for' })).result;
}
