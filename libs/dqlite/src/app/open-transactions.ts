/** Counts the application's open transactions, and reports when the first begins and when the last has ended. */
import { clearTimeout, setTimeout } from '../timers.js';

/** An end is reported after this many milliseconds, so that consecutive transactions cause one report. */
const END_DELAY_MS = 10;

export class OpenTransactions {
  readonly #report: (isOpen: boolean) => void;
  #count = 0;
  #ending: NodeJS.Timeout | undefined;

  constructor(report: (isOpen: boolean) => void) {
    this.#report = report;
  }

  /** The report is made before this returns, because the application may block the event loop right after it. */
  readonly changed = (isOpen: boolean): void => {
    this.#count += isOpen ? 1 : -1;
    if (isOpen && this.#count === 1) {
      if (this.#ending === undefined) this.#report(true);
      clearTimeout(this.#ending);
      this.#ending = undefined;
    } else if (this.#count === 0) {
      this.#ending = setTimeout(this.#end, END_DELAY_MS).unref();
    }
  };

  readonly #end = (): void => {
    this.#ending = undefined;
    this.#report(false);
  };
}
