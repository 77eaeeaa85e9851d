/** A timeout signal that is guaranteed to fire. */
import { setTimeout } from './timers.js';

/** The maximum delay of a Node timer, about 24 days. A timer with a longer delay fires immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** Clamps a timeout, including `Infinity`, to the maximum that a timer supports. */
export function timerMs(ms: number): number {
  return Math.min(ms, MAX_TIMER_MS);
}

/**
 * Like `AbortSignal.timeout`, but safe to combine with `AbortSignal.any`. Node can garbage-collect its own timeout
 * signal if only a combined signal refers to it, and the combined signal then never fires.
 *
 * @param ms the timeout in milliseconds; the pending timer does not keep the process alive
 * @returns a signal whose reason is a `TimeoutError`
 */
export function timeLimit(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => {
    controller.abort(new DOMException(`The time limit of ${ms} ms has passed`, 'TimeoutError'));
  }, timerMs(ms)).unref();
  return controller.signal;
}
