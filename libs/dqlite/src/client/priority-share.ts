/** Decides whether callers with priority may overtake the others. It reads no clock, and all times are in milliseconds. */

/** The others earn them this much time for each millisecond of their own, which makes a share of a quarter. */
const EARNED = 1 / 3;
/** Unused time adds up to this much, so that several short writes can follow each other. */
const MAX_CREDIT_MS = 100;
/** A debt ends after this long, so that one long transaction with priority cannot cost a lease. */
const MAX_DEBT_AGE_MS = 500;

export class PriorityShare {
  #creditMs = MAX_CREDIT_MS;
  #chargedAt = -Infinity;

  /** Records that a caller has used the resource for `ms`. */
  record(hasPriority: boolean, ms: number, now: number): void {
    if (!hasPriority) {
      this.#creditMs = Math.min(this.#creditMs + EARNED * ms, MAX_CREDIT_MS);
      return;
    }
    this.#creditMs = Math.max(this.#creditMs - ms, -EARNED * MAX_DEBT_AGE_MS);
    this.#chargedAt = now;
  }

  mayOvertake(now: number): boolean {
    return this.#creditMs >= 0 || now - this.#chargedAt >= MAX_DEBT_AGE_MS;
  }
}
