/** Helpers for waits that end with one of several abort signals. */
import {
  addAbortHandler,
  clearTimeout,
  removeAbortHandler,
  setTimeout,
} from '@microcluster/nest/timers';
import { MAX_TIMER_MS } from './validation.js';

export type Abortable = Pick<AbortController, 'abort'>;

/**
 * Aborts `controller` when one of `signals` aborts. Use it for a controller that also has other reasons to abort.
 *
 * @returns a function that removes the listeners
 */
export function forwardAbort(
  controller: Abortable,
  ...signals: (AbortSignal | undefined)[]
): () => void {
  const abort = (reason: unknown): void => controller.abort(reason);
  for (const signal of signals) {
    if (signal?.aborted) abort(signal.reason);
    addAbortHandler(signal, abort);
  }
  return () => signals.forEach((signal) => removeAbortHandler(signal, abort));
}

/** Resolves when `signal` aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else addAbortHandler(signal, () => resolve());
  });
}

/** Resolves after `ms`, or as soon as one of `signals` aborts. */
export function pause(ms: number, ...signals: (AbortSignal | undefined)[]): Promise<void> {
  return waitAtMost(ms, undefined, ...signals);
}

/** Waits for `work` for at most `ms`, or until one of `signals` aborts. A rejection is ignored. */
export async function waitAtMost(
  ms: number,
  work: Promise<unknown> | undefined,
  ...signals: (AbortSignal | undefined)[]
): Promise<void> {
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = () => resolve()));
  const unlink = forwardAbort({ abort: end }, ...signals);
  const timer = setTimeout(end, Math.min(Math.max(0, Math.ceil(ms)), MAX_TIMER_MS));
  work?.then(end, end);
  await ended;
  clearTimeout(timer);
  unlink();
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
