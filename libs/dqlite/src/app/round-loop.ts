/**
 * Runs rounds one at a time in the background. The loop can be paused, woken and stopped without leaving a round
 * running.
 */
import { inRootContext } from '../root-context.js';
import { timerMs } from '../time-limit.js';
import { clearTimeout, setTimeout } from '../timers.js';

/** Runs one round. It may return the milliseconds until the next, and that wait keeps the process alive. */
export type Round = (signal: AbortSignal) => Promise<number | void> | void;

export interface RoundLoopOptions {
  readonly round: Round;
  /** The delay after a failed round. Default: the loop waits until it is woken. */
  readonly retryDelayMs?: number;
  /** Called for each round that fails before the loop is paused or stopped. Default: an unhandled rejection. */
  readonly onError?: (error: unknown) => void;
}

export interface Schedule {
  readonly intervalMs: number;
  /** Default `intervalMs`. */
  readonly firstDelayMs?: number;
  /** Whether to wake the loop this time. Default: only if no round is running. */
  readonly isDue?: () => boolean;
}

export class RoundLoop {
  readonly #options: RoundLoopOptions;
  #isStopped = false;
  #pauses = 0;
  #timer: NodeJS.Timeout | undefined;
  #scheduleTimer: NodeJS.Timeout | undefined;
  #running: { readonly controller: AbortController; readonly done: Promise<void> } | undefined;
  #isWoken = false;

  constructor(options: RoundLoopOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Runs a round now, or right after the current one. */
  wake(): void {
    if (this.#isStopped || this.#pauses > 0 || this.isRunning) {
      this.#isWoken = true;
      return;
    }
    clearTimeout(this.#timer);
    this.#isWoken = false;
    const controller = new AbortController();
    this.#running = { controller, done: inRootContext(() => this.#run(controller.signal)) };
  }

  /** Wakes the loop at a fixed rate, without keeping the process alive. Replaces the previous schedule. */
  schedule({ intervalMs, firstDelayMs, isDue = () => !this.isRunning }: Schedule): void {
    clearTimeout(this.#scheduleTimer);
    if (this.#isStopped) return;
    this.#scheduleTimer = setTimeout(() => {
      this.schedule({ intervalMs, isDue });
      if (isDue()) this.wake();
    }, firstDelayMs ?? intervalMs).unref();
  }

  /** Resolves when no round is running. */
  async settled(): Promise<void> {
    while (this.#running !== undefined) await this.#running.done;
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
  async stop(reason?: Error): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#scheduleTimer);
    await this.#interrupt(reason);
  }

  async #interrupt(reason?: Error): Promise<void> {
    clearTimeout(this.#timer);
    this.#running?.controller.abort(reason);
    await this.#running?.done;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { retryDelayMs, onError = leaveUnhandled } = this.#options;
    const delayMs = await this.#call(signal).catch((error: unknown) => {
      if (!signal.aborted) onError(error);
      return retryDelayMs;
    });
    this.#running = undefined;
    if (this.#isStopped || this.#pauses > 0) return;
    if (this.#isWoken) this.wake();
    else if (delayMs !== undefined) this.#timer = setTimeout(() => this.wake(), timerMs(delayMs));
  }

  /** Turns a synchronous exception from a round into a rejection. */
  async #call(signal: AbortSignal): Promise<number | void> {
    return this.#options.round(signal);
  }
}

async function leaveUnhandled(error: unknown): Promise<never> {
  throw error;
}
