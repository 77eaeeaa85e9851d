/** A point in time with an optional abort signal. Cheap enough to create for every request. */
import { performance } from 'node:perf_hooks';
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import { DqliteError } from '../errors/index.js';
import { timerMs } from '../time-limit.js';
import { clearTimeout, setTimeout, sleep } from '../timers.js';
import { untilAbort } from '../until-abort.js';

/** The options of every call that can wait. */
export interface WaitOptions {
  /** Cancels the call. If its request was already sent, the connection is closed. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds. */
  readonly deadlineMs?: number | undefined;
}

const LABEL = Symbol('label');

/** The options that decide how a call waits. */
interface CallOptions extends WaitOptions {
  readonly priority?: boolean | undefined;
  readonly internal?: boolean | undefined;
  readonly [LABEL]?: string | undefined;
}

/** Adds a name for the caller, such as its route, which `WriteLoad` reports while the call holds the write lock. */
export function withLabel<Options extends WaitOptions>(options: Options, label: string): Options {
  return { ...options, [LABEL]: label };
}

/**
 * The default timeout: enough for three elections at a latency of 200 ms. With a lower value, calls fail during
 * elections. With a higher value, callers hang longer when the cluster is down.
 */
export const DEFAULT_DEADLINE_MS = 20_000;

export class Deadline {
  /** On the `performance.now()` clock. */
  readonly at: number;
  readonly ms: number;
  readonly signal: AbortSignal | undefined;
  /** Whether the call overtakes other writers, and does not wait for the connections of other readers. */
  readonly hasPriority: boolean;
  readonly label: string | undefined;

  /** @param lease the deadline with which the call's connection was acquired. The call inherits its priority and label. */
  constructor(
    options: CallOptions = {},
    defaultMs: number = DEFAULT_DEADLINE_MS,
    lease?: Deadline,
  ) {
    this.ms = timerMs(options.deadlineMs ?? defaultMs);
    this.at = performance.now() + this.ms;
    this.signal = options.signal;
    this.hasPriority =
      options.priority === true || options.internal === true || lease?.hasPriority === true;
    this.label = options[LABEL] ?? lease?.label;
  }

  /** When the call began, on the `performance.now()` clock. */
  get startedAt(): number {
    return this.at - this.ms;
  }

  get remainingMs(): number {
    return this.at - performance.now();
  }

  /** The options of a call that must end with this deadline. */
  get remainder(): WaitOptions {
    return { signal: this.signal, deadlineMs: this.remainingMs };
  }

  get isOver(): boolean {
    return this.signal?.aborted === true || this.remainingMs <= 0;
  }

  /** Throws TIMEOUT or ABORTED if the deadline has expired. `what` is the subject of the error message. */
  check(what: string): void {
    if (this.isOver) throw this.error(what);
  }

  error(what: string): DqliteError {
    return this.signal?.aborted === true
      ? new DqliteError('ABORTED', { what }, { cause: this.signal.reason })
      : new DqliteError('TIMEOUT', { what, ms: Math.ceil(this.ms) });
  }

  /**
   * Returns a signal that aborts when the deadline expires, for APIs that accept only signals. Call `dispose`
   * afterwards.
   */
  toSignal(): { readonly signal: AbortSignal; dispose(): void } {
    const controller = new AbortController();
    const dispose = this.onOver(() => controller.abort(this.signal?.reason));
    return { signal: controller.signal, dispose };
  }

  /** Like `untilAbort()`. @returns false if the deadline expired first */
  waitFor(work: Promise<unknown>): Promise<boolean> {
    const { signal, dispose } = this.toSignal();
    return untilAbort(work, signal).finally(dispose);
  }

  /** Calls `end` once, when the deadline expires or the signal aborts. @returns a function that cancels the callback */
  onOver(end: () => void): () => void {
    const { signal } = this;
    const expire = (): void => {
      disarm();
      end();
    };
    const timer = setTimeout(expire, Math.max(0, this.remainingMs));
    const disarm = (): void => {
      clearTimeout(timer);
      removeAbortHandler(signal, expire);
    };
    if (signal?.aborted === true) expire();
    else addAbortHandler(signal, expire);
    return disarm;
  }

  /** Sleeps for `ms`. Throws if the deadline expires first. */
  async pause(ms: number, what: string): Promise<void> {
    this.check(what);
    const { signal } = this;
    // Ignore an abort here, because the check reports it.
    await sleep(Math.max(0, Math.min(ms, this.remainingMs)), signal && { signal }).catch(
      () => undefined,
    );
    this.check(what);
  }
}
