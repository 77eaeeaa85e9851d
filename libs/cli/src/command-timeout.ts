/** The timeout of a whole command. It pauses while the command waits for the user. */
import type { Terminal } from './terminal.js';

/** The command's `--timeout` has expired. */
export class CommandTimeoutError extends Error {
  override readonly name = 'CommandTimeoutError';

  /** @param what the start of the message, which says what did not finish */
  constructor(what: string, ms: number, options?: ErrorOptions) {
    const hint = 'check that the daemon is running, or raise --timeout';
    super(`${what} within ${ms} ms; ${hint}`, options);
  }
}

/** Runs from construction until {@link stop}, and aborts its signal when it expires. */
export class CommandTimeout {
  readonly #controller = new AbortController();
  readonly #ms: number;
  #leftMs: number;
  #startedAt = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param ms milliseconds, at most 2^31 - 1. 0 disables the timeout. */
  constructor(ms: number) {
    this.#ms = ms;
    this.#leftMs = ms;
    this.#start();
  }

  /** Aborted with a {@link CommandTimeoutError} when the timeout expires. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Wraps `error` in a timeout error, unless it already is one. */
  failure(error: unknown): CommandTimeoutError {
    if (error instanceof CommandTimeoutError) return error;
    return new CommandTimeoutError('The command did not finish', this.#ms, { cause: error });
  }

  /** Stops the timer without aborting the signal. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Wraps `terminal` so that the timeout pauses while the user answers, edits, types or reads a long output. */
  pausedForUser(terminal: Terminal): Terminal {
    return {
      ...terminal,
      ask: (question, signal, options) =>
        this.#suspended(() => terminal.ask(question, signal, options)),
      edit: (text, signal) => this.#suspended(() => terminal.edit(text, signal)),
      drain: (signal) => this.#suspended(async () => terminal.drain?.(signal)),
      readInput: (signal) =>
        terminal.isInteractive
          ? this.#suspended(() => terminal.readInput(signal))
          : terminal.readInput(signal),
    };
  }

  #start(): void {
    if (this.#ms === 0 || this.signal.aborted) return;
    this.#startedAt = performance.now();
    this.#timer = setTimeout(() => {
      this.#controller.abort(new CommandTimeoutError('The command did not finish', this.#ms));
    }, this.#leftMs);
  }

  async #suspended<T>(work: () => Promise<T>): Promise<T> {
    this.stop();
    this.#leftMs = Math.max(1, this.#leftMs - (performance.now() - this.#startedAt));
    try {
      return await work();
    } finally {
      this.#start();
    }
  }
}
