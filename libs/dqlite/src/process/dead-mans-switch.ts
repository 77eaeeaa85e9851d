/** Watches whether the daemon still responds. A frozen one accepts no connections and may hold the write lock. */
import { timerMs } from '../time-limit.js';
import { repeat } from '../timers.js';
import type { ParentWatch } from './messages.js';

interface Actions {
  /** Sends a ping to the daemon. */
  readonly ping: () => void;
  /** Called while the daemon is silent, one call at a time. `resumed` aborts when the daemon responds. */
  readonly onSilent: (resumed: AbortSignal) => Promise<void>;
}

/**
 * Counts timer ticks instead of reading a clock, so that a pause of the whole machine does not count as silence. At
 * most one ping is outstanding.
 */
export class DeadMansSwitch {
  /** Whether the application is inside a transaction, where it may be silent for longer. */
  isInTransaction = false;
  readonly #watch: ParentWatch;
  readonly #actions: Actions;
  readonly #stop: () => void;
  #silentTicks = 0;
  #isWaiting = false;
  /** Set while `onSilent` runs. */
  #action: AbortController | undefined;

  constructor(watch: ParentWatch, actions: Actions) {
    this.#watch = watch;
    this.#actions = actions;
    this.#stop = repeat(this.#tick, timerMs(watch.intervalMs));
  }

  /** Records the daemon's response to a ping. */
  recordPong(): void {
    this.#isWaiting = false;
    this.#silentTicks = 0;
    this.#action?.abort();
  }

  close(): void {
    this.#stop();
  }

  readonly #tick = (): void => {
    if (!this.#isWaiting) {
      this.#isWaiting = true;
      this.#actions.ping();
      return;
    }
    this.#silentTicks += 1;
    const { intervalMs, silenceMs, transactionSilenceMs = silenceMs } = this.#watch;
    const timeoutMs = this.isInTransaction ? transactionSilenceMs : silenceMs;
    if (this.#silentTicks * intervalMs < timeoutMs || this.#action !== undefined) return;
    this.#action = new AbortController();
    void this.#actions.onSilent(this.#action.signal).finally(() => {
      this.#action = undefined;
    });
  };
}
