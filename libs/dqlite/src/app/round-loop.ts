/**
 * Runs rounds one at a time in the background. The loop can be paused, woken and stopped without leaving a round
 * running.
 */
import { inRootContext } from '../root-context.js';
import { timerMs } from '../time-limit.js';
import { clearTimeout, setTimeout } from '../timers.js';

/**
 * Runs one round, and returns the milliseconds until the next. If it rejects, the next round starts after the retry
 * delay.
 */
export type Round = (signal: AbortSignal) => Promise<number>;

export interface RoundLoopOptions {
  readonly round: Round;
  /** The delay after a failed round. Default 1000. */
  readonly retryDelayMs?: number;
  /** Called for each failed round, unless it failed because the loop was paused or stopped. */
  readonly onError: (error: unknown) => void;
}

export class RoundLoop {
  readonly #options: RoundLoopOptions;
  #isStopped = false;
  #pauses = 0;
  #timer: NodeJS.Timeout | undefined;
  #running: { readonly controller: AbortController; readonly done: Promise<void> } | undefined;
  #isWoken = false;

  constructor(options: RoundLoopOptions) {
    this.#options = options;
  }

  /** Runs a round now, or right after the current one. */
  wake(): void {
    if (this.#isStopped || this.#pauses > 0 || this.#running !== undefined) {
      this.#isWoken = true;
      return;
    }
    clearTimeout(this.#timer);
    this.#isWoken = false;
    const controller = new AbortController();
    this.#running = { controller, done: inRootContext(() => this.#run(controller.signal)) };
  }

  /** Interrupts the current round and waits for it to end. No round starts until the returned function is called. */
  async pause(): Promise<() => void> {
    this.#pauses += 1;
    await this.#interrupt();
    let isResumed = false;
    return () => {
      if (isResumed) return;
      isResumed = true;
      this.#pauses -= 1;
      if (this.#pauses === 0) this.wake();
    };
  }

  /** Interrupts the current round, waits for it to end, and never starts another. Idempotent. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#interrupt();
  }

  async #interrupt(): Promise<void> {
    clearTimeout(this.#timer);
    this.#running?.controller.abort();
    await this.#running?.done;
  }

  async #run(signal: AbortSignal): Promise<void> {
    let delay = this.#options.retryDelayMs ?? 1000;
    try {
      delay = await this.#call(signal);
    } catch (error) {
      if (!signal.aborted) this.#options.onError(error);
    }
    this.#running = undefined;
    if (this.#isStopped || this.#pauses > 0) return;
    if (this.#isWoken) this.wake();
    else this.#timer = setTimeout(() => this.wake(), timerMs(delay));
  }

  /** Turns a synchronous exception from a round into a rejection. */
  async #call(signal: AbortSignal): Promise<number> {
    return this.#options.round(signal);
  }
}
