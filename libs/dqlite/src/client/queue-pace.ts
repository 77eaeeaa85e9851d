/**
 * Measures how fast the queue of a lock moves. It reads no clock.
 *
 * The measurement covers the turns since the oldest waiter arrived, so it follows a change of the load at once. It leaves
 * out the longest of them, because one pause says nothing about the next turns.
 */

/** The totals at the arrival of a waiter. */
export interface PaceMark {
  readonly at: number;
  readonly turns: number;
  readonly turnsMs: number;
  readonly served: number;
}

export class QueuePace {
  #turns = 0;
  #turnsMs = 0;
  #served = 0;
  readonly #longest = { turn: 0, ms: 0, served: 0 };
  /** The milliseconds for each caller in the last two turns. */
  #last = 0;
  #beforeLast = 0;

  mark(at: number): PaceMark {
    return { at, turns: this.#turns, turnsMs: this.#turnsMs, served: this.#served };
  }

  /** Records a turn that has done the work of `served` callers. */
  record(ms: number, served: number, oldest: PaceMark | undefined): void {
    this.#turns += 1;
    this.#turnsMs += ms;
    this.#served += served;
    if (served > 0) {
      this.#beforeLast = this.#last;
      this.#last = ms / served;
    }
    const longest = this.#longest;
    if (oldest === undefined || (longest.turn > oldest.turns && longest.ms > ms)) return;
    longest.turn = this.#turns;
    longest.ms = ms;
    longest.served = served;
  }

  msPerCallerSince(oldest: PaceMark): number {
    const leftOut = this.#longest.turn > oldest.turns ? this.#longest : { ms: 0, served: 0 };
    const served = this.#served - oldest.served - leftOut.served;
    if (served <= 0) return Math.min(this.#last, this.#beforeLast);
    return (this.#turnsMs - oldest.turnsMs - leftOut.ms) / served;
  }
}
