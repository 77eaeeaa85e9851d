import { waitFor } from '../../scripts/demo/wait.mjs';

/** Back off during a long wait, because many attempts start a process, which takes CPU time from the other tests. */
const POLLING = { pollMs: 50, maxPollMs: 1_000, preposition: 'for' };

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
  return (await waitFor(what, timeoutMs, probe, POLLING)).result;
}
