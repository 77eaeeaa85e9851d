/** An `AbortSignal` that surely fires after a time. */
import { setTimeout } from './timers.js';

/** The longest wait of a timer of Node, milliseconds, 24 days: one that is to wait longer fires at once. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** A limit in milliseconds as a timer takes it; 24 days stand for whatever is longer, `Infinity` too. */
export function timerMs(ms: number): number {
  return Math.min(ms, MAX_TIMER_MS);
}

/**
 * As `AbortSignal.timeout`, which must not be used in combination with `AbortSignal.any`: Node 20 and 22 collect a
 * timeout that nothing but a combined signal refers to, and whoever waits for that then waits for ever.
 *
 * @param ms milliseconds; the pending timer does not keep the process alive
 * @returns a signal whose reason is a `TimeoutError`
 */
export function timeLimit(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => {
    controller.abort(new DOMException(`The time limit of ${ms} ms has passed`, 'TimeoutError'));
  }, timerMs(ms)).unref();
  return controller.signal;
}
