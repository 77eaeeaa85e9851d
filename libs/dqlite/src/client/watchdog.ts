/**
 * One timer for many deadlines that rarely expire. It is armed for the earliest deadline, and is not rearmed when a
 * wait completes.
 */
import { performance } from 'node:perf_hooks';
import { timerMs } from '../time-limit.js';
import { clearTimeout, setTimeout } from '../timers.js';

export class Watchdog {
  #timer: NodeJS.Timeout | undefined;
  #armedFor = Number.POSITIVE_INFINITY;
  readonly #expire: (now: number) => number;

  /** @param expire handles the deadlines that have expired at `now`, and returns the next one, or Infinity */
  constructor(expire: (now: number) => number) {
    this.#expire = expire;
  }

  /** Ensures that `expire` is called soon after `at`, on the `performance.now()` clock. */
  watch(at: number): void {
    if (at >= this.#armedFor) return;
    if (this.#timer !== undefined) clearTimeout(this.#timer);
    this.#armedFor = at;
    this.#timer = setTimeout(this.#fire, timerMs(Math.max(0, at - performance.now()) + 1));
    // Unreference the timer, because the socket of a waiting caller keeps the process alive.
    this.#timer.unref();
  }

  stop(): void {
    if (this.#timer !== undefined) clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#armedFor = Number.POSITIVE_INFINITY;
  }

  readonly #fire = (): void => {
    this.stop();
    const next = this.#expire(performance.now());
    if (Number.isFinite(next)) this.watch(next);
  };
}
