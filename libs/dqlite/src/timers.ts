/**
 * The timers and clocks of these packages. `npm run lint` rejects the global ones, which differ in two ways:
 *
 * - These ignore fake timers. A member exchanges messages with other processes, so it must run on real time even when
 *   an application's test has stopped the clock.
 * - Timeouts and intervals run in the root context, because they often outlive the request that starts them.
 */
import { addAbortHandler, removeAbortHandler } from './abort-handlers.js';
import { inRootContext } from './root-context.js';
import { startedAt, systemClock, wait } from './system-clock.js';
import { withoutFake } from './without-fake.js';

export { withoutFake };

const nextTick = withoutFake(process.nextTick, 'nextTick');

export function setTimeout(callback: () => void, ms: number): NodeJS.Timeout {
  return inRootContext(() => systemClock.setTimeout(callback, ms));
}

export function clearTimeout(timer: NodeJS.Timeout | undefined): void {
  systemClock.clearTimeout(timer);
}

export function setInterval(callback: () => void, ms: number): NodeJS.Timeout {
  return inRootContext(() => systemClock.setInterval(callback, ms));
}

export function clearInterval(timer: NodeJS.Timeout | undefined): void {
  systemClock.clearInterval(timer);
}

/** The period of the most frequent check of an idle member. */
const TICK_MS = 250;

/**
 * Moves the end of a poll's interval to the nearest tick of the machine's clock. All polls of a member then share one
 * wake-up, which costs more CPU time than a poll does. An interval that is no multiple of a tick is not changed.
 */
export function alignedMs(intervalMs: number): number {
  if (intervalMs < TICK_MS || intervalMs % TICK_MS !== 0) return intervalMs;
  const now = startedAt + performance.now();
  return Math.ceil(Math.round((now + intervalMs) / TICK_MS) * TICK_MS - now);
}

/** Exponential backoff: doubles `baseMs` once, or `doublings` times, up to `maxMs`. */
export function backoffDelay(baseMs: number, maxMs: number, doublings = 1): number {
  // Limit the exponent, because 0 * Infinity is NaN.
  return Math.min(baseMs * 2 ** Math.min(doublings, 50), maxMs);
}

/**
 * Like `setInterval()`, but with {@link alignedMs}, and without keeping the process alive.
 *
 * @returns a function that stops the calls
 */
export function repeat(callback: () => void, intervalMs: number): () => void {
  const schedule = (): NodeJS.Timeout =>
    setTimeout(() => {
      timer = schedule();
      callback();
    }, alignedMs(intervalMs)).unref();
  let timer = schedule();
  return () => clearTimeout(timer);
}

export function setImmediate(callback: () => void): void {
  systemClock.setImmediate(callback);
}

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Called from a promise callback, resolves once no other such callback is queued. Unlike a turn, it waits for no I/O. */
export function afterMicrotasks(): Promise<void> {
  return new Promise((resolve) => nextTick(resolve));
}

export interface SleepOptions {
  /** Rejects the wait with an `AbortError`. */
  readonly signal?: AbortSignal;
  /** Whether the wait keeps the process alive. Default `true`. */
  readonly ref?: boolean;
}

/** Resolves after `ms` milliseconds. */
export function sleep(ms: number, options?: SleepOptions): Promise<void>;
/** Like `setTimeout` from `node:timers/promises`. */
export function sleep(ms: number, _value?: undefined, options?: SleepOptions): Promise<void>;
export async function sleep(
  ms: number,
  second?: SleepOptions,
  third?: SleepOptions,
): Promise<void> {
  const options = third ?? second ?? {};
  const { signal } = options;
  if (signal === undefined || signal.aborted) return wait(ms, options);
  // Give Node a separate signal, because many waits may share the caller's.
  const own = new AbortController();
  const abort = (reason: unknown): void => own.abort(reason);
  addAbortHandler(signal, abort);
  try {
    await wait(ms, { ...options, signal: own.signal });
  } finally {
    removeAbortHandler(signal, abort);
  }
}

/** The monotonic clock, in milliseconds. */
export const performance = { now: (): number => systemClock.performance.now() };

/** The machine's date and time. */
export function currentDate(): Date {
  return new Date(systemClock.Date.now());
}
