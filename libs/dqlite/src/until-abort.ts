/** Waits for a promise, or until a signal aborts. */
import { addAbortHandler, removeAbortHandler } from './abort-handlers.js';

/**
 * Waits until `work` settles or `signal` aborts, and returns immediately if the signal is already aborted. An abort
 * does not cancel `work`, and a later rejection is ignored.
 *
 * @returns true if `work` resolved; false if the abort came first
 * @throws the rejection of `work`
 */
export async function untilAbort(work: Promise<unknown>, signal: AbortSignal): Promise<boolean> {
  const { promise: aborted, resolve } = Promise.withResolvers<boolean>();
  const onAbort = (): void => resolve(false);
  addAbortHandler(signal, onAbort);
  // Call the listener here, because a signal that is already aborted fires no event.
  if (signal.aborted) onAbort();
  try {
    return await Promise.race([work.then(() => true), aborted]);
  } finally {
    removeAbortHandler(signal, onAbort);
  }
}
