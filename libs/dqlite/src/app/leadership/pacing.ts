/** Decides when a transfer may be attempted. All times are monotonic milliseconds, which the caller supplies. */
import { isDeepStrictEqual } from 'node:util';
import { backoffDelay } from '../../timers.js';

/** How long the same voter must be preferred, or the leader must lag, before that causes a transfer. */
export const SETTLE_MS = 10_000;
const FIRST_DELAY_MS = 5_000;
/** An attempt is forgotten if no other follows within this time after its delay. */
const MEMORY_MS = 30_000;

/** Tells whether consecutive observations have had the same result for {@link SETTLE_MS}. */
export class Settling<T> {
  #current: { readonly value: T; readonly since: number } | undefined;

  observe(value: T, now: number): boolean {
    if (this.#current === undefined || !isDeepStrictEqual(this.#current.value, value)) {
      this.#current = { value, since: now };
    }
    return now - this.#current.since >= SETTLE_MS;
  }

  reset(): void {
    this.#current = undefined;
  }
}

/**
 * Doubles the delay between attempts to transfer to the same voter, because each one blocks writes. A successful attempt
 * counts too: if another is needed soon, the voter could not keep the leadership, or has returned it.
 */
export class TransferBackoff {
  readonly #delays = new Map<bigint, { readonly ms: number; readonly until: number }>();

  constructor(private readonly maxDelayMs: number) {}

  allows(id: bigint, now: number): boolean {
    return now >= (this.#delays.get(id)?.until ?? now);
  }

  recordAttempt(id: bigint, now: number): void {
    for (const [voter, { until }] of this.#delays) {
      if (now > until + MEMORY_MS) this.#delays.delete(voter);
    }
    const last = this.#delays.get(id);
    const ms = last === undefined ? FIRST_DELAY_MS : backoffDelay(last.ms, this.maxDelayMs);
    this.#delays.set(id, { ms, until: now + ms });
  }
}
