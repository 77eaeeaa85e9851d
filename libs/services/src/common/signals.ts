/** Helpers for abort signals that live as long as the process. */
import { setMaxListeners } from 'node:events';
import { clearTimeout, setTimeout } from '@microcluster/nest/timers';
import { MAX_TIMER_MS } from './validation.js';

export type Abortable = Pick<AbortController, 'abort'>;

/** A controller whose signal may have any number of listeners. */
export function sharedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}

/**
 * Aborts `controller` when one of `signals` aborts. Use it for a controller that also has other reasons to abort.
 *
 * @returns a function that removes the listeners
 */
export function forwardAbort(
  controller: Abortable,
  ...signals: (AbortSignal | undefined)[]
): () => void {
  const removals = signals.map((signal) => {
    const abort = (): void => controller.abort(signal?.reason);
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort, { once: true });
    return () => signal?.removeEventListener('abort', abort);
  });
  return () => removals.forEach((remove) => remove());
}

/** Resolves when `signal` aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** Resolves after `ms`, or as soon as one of `signals` aborts. */
export async function pause(ms: number, ...signals: (AbortSignal | undefined)[]): Promise<void> {
  const ended = new AbortController();
  const unlink = forwardAbort(ended, ...signals);
  const timer = setTimeout(
    () => ended.abort(null),
    Math.min(Math.max(0, Math.ceil(ms)), MAX_TIMER_MS),
  );
  await aborted(ended.signal);
  clearTimeout(timer);
  unlink();
}

/** Waits for `work` for at most `ms`, or until one of `signals` aborts. A rejection is ignored. */
export async function waitAtMost(
  ms: number,
  work: Promise<unknown>,
  ...signals: (AbortSignal | undefined)[]
): Promise<void> {
  const settled = new AbortController();
  const end = (): void => settled.abort(null);
  work.then(end, end);
  await pause(ms, settled.signal, ...signals);
}

/** Runs `work` with a signal that aborts after `ms`, or with any of `signals`. */
export async function withTimeout<T>(
  ms: number,
  signals: readonly (AbortSignal | undefined)[],
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const unlink = forwardAbort(controller, ...signals);
  const timer = setTimeout(() => controller.abort(), ms);
  try {
    return await work(controller.signal);
  } finally {
    clearTimeout(timer);
    unlink();
  }
}
