/** The delay before a crashed database process is restarted. */
import { backoffDelay } from '../timers.js';

const FIRST_MS = 100;
const LONGEST_MS = 10_000;
/** A process that ran for this long is not in a crash loop. */
const STABLE_MS = 60_000;

/** Doubles from 100 ms to 10 s, and resets once the process has run for a minute. */
export class Backoff {
  #failures = 0;

  /** @param ranMs how long the process ran before it crashed, in milliseconds; 0 if it never started */
  next(ranMs: number): number {
    if (ranMs >= STABLE_MS) this.#failures = 0;
    return backoffDelay(FIRST_MS, LONGEST_MS, this.#failures++);
  }
}
