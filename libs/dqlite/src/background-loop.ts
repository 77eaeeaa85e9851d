/** The loop that background work runs in. */
import { addAbortHandler } from './abort-handlers.js';
import { inRootContext } from './root-context.js';
import { timerMs } from './time-limit.js';
import { backoffDelay, alignedMs, clearTimeout, nextTurn, setTimeout } from './timers.js';

export interface BackgroundLoopOptions {
  /** Runs one round. It may return the milliseconds until the next. Otherwise, the loop waits until it is woken. */
  readonly round: (signal: AbortSignal) => Promise<number | void> | void;
  /** The delay after a failed round, unless the loop is woken earlier. Default: the loop waits until it is woken. */
  readonly retryDelayMs?: number;
  /** Replaces `retryDelayMs` with a delay that doubles with each failure in a row, and that a wake does not shorten. */
  readonly backoff?: { readonly firstMs: number; readonly maxMs: number };
  /** Called for each round that fails before the loop is paused or stopped. Default: an unhandled rejection. */
  readonly onError?: (error: unknown) => void;
  /** Whether a wake starts its round in the next turn of the event loop, so that a burst causes one. Default `false`. */
  readonly coalesce?: boolean;
  /** Whether the delay between two rounds keeps the process alive. Default `true`. */
  readonly ref?: boolean;
}

/** Runs rounds one at a time, outside the caller's async context. It can be woken, paused and stopped at any time. */
export class BackgroundLoop {
  readonly #options: BackgroundLoopOptions;
  #isStopped = false;
  #isWoken = false;
  #isBackingOff = false;
  #failures = 0;
  #pauses = 0;
  #timer: NodeJS.Timeout | undefined;
  #wakeTimer: NodeJS.Timeout | undefined;
  #scheduleTimer: NodeJS.Timeout | undefined;
  /** Exists while a round is running. */
  #controller: AbortController | undefined;
  #done: Promise<void> | undefined;

  constructor(options: BackgroundLoopOptions) {
    this.#options = options;
  }

  /** Whether a round is running. */
  get isRunning(): boolean {
    return this.#controller !== undefined;
  }

  /** Starts an idle loop, now or after `firstDelayMs`. Resolves when `signal` has stopped it and its round has ended. */
  async run(signal: AbortSignal, firstDelayMs?: number): Promise<void> {
    if (signal.aborted) return this.stop(signal.reason);
    await new Promise<void>((resolve) => {
      addAbortHandler(signal, () => resolve(this.stop(signal.reason)));
      if (firstDelayMs === undefined) this.#start(false);
      else this.#wait(firstDelayMs);
    });
    await this.settled();
  }

  /** Runs a round now, or right after the current one. */
  wake(): void {
    this.#start(this.#options.coalesce === true);
  }

  /** Like {@link wake}, but after `delayMs`. Does nothing more if a round begins earlier, or a wake is already delayed. */
  wakeAfter(delayMs: number): void {
    if (delayMs === 0) this.wake();
    else this.#wakeTimer ??= setTimeout(() => this.wake(), delayMs).unref();
  }

  /** Wakes the loop at a fixed rate, without keeping the process alive. Replaces the previous schedule. */
  schedule(schedule: {
    readonly intervalMs: number;
    /** Default `intervalMs`. */
    readonly firstDelayMs?: number;
    /** Whether to wake the loop this time. Default: only if no round is running. */
    readonly isDue?: () => boolean;
  }): void {
    const { intervalMs, firstDelayMs, isDue = () => !this.isRunning } = schedule;
    clearTimeout(this.#scheduleTimer);
    if (this.#isStopped) return;
    this.#scheduleTimer = setTimeout(
      () => {
        this.schedule({ intervalMs, isDue });
        if (isDue()) this.wake();
      },
      firstDelayMs ?? alignedMs(intervalMs),
    ).unref();
  }

  /** Resolves when no round is running. */
  async settled(): Promise<void> {
    while (this.isRunning) await this.#done;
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
    this.#isBackingOff = false;
    this.#controller?.abort(reason);
    await this.#done;
  }

  #start(isDeferred: boolean): void {
    this.#isWoken = true;
    if (this.#isStopped || this.#pauses > 0 || this.#isBackingOff || this.isRunning) return;
    clearTimeout(this.#timer);
    const { signal } = (this.#controller = new AbortController());
    this.#done = inRootContext(() => this.#run(signal, isDeferred));
  }

  async #run(signal: AbortSignal, isDeferred: boolean): Promise<void> {
    const { retryDelayMs, backoff, coalesce, onError = leaveUnhandled } = this.#options;
    if (isDeferred) await nextTurn();
    clearTimeout(this.#wakeTimer);
    this.#wakeTimer = undefined;
    this.#isWoken = false;
    const delayMs = await this.#call(signal).catch((error: unknown) => {
      this.#failures += 1;
      if (!signal.aborted) onError(error);
      return retryDelayMs;
    });
    this.#controller = undefined;
    if (this.#isStopped || this.#pauses > 0) return;
    if (backoff !== undefined && this.#failures > 0) {
      this.#isBackingOff = true;
      this.#wait(backoffDelay(backoff.firstMs, backoff.maxMs, this.#failures - 1));
    } else if (this.#isWoken || (coalesce && delayMs === 0)) this.wake();
    else if (delayMs !== undefined) this.#wait(delayMs);
  }

  /** Turns a synchronous exception from a round into a rejection. */
  async #call(signal: AbortSignal): Promise<number | void> {
    if (signal.aborted) return;
    const delayMs = await this.#options.round(signal);
    this.#failures = 0;
    return delayMs;
  }

  #wait(delayMs: number): void {
    this.#timer = setTimeout(() => {
      this.#isBackingOff = false;
      this.wake();
    }, timerMs(delayMs));
    if (this.#options.ref === false) this.#timer.unref();
  }
}

async function leaveUnhandled(error: unknown): Promise<never> {
  throw error;
}
