/** A state that becomes ready at most once, and that callers can wait for with a signal. */
import { DqliteError } from '../errors/index.js';
import { untilAbort } from '../until-abort.js';

export class Readiness {
  readonly #promise: Promise<void>;
  readonly resolve: () => void;
  /** Has no effect once the state is ready. */
  readonly reject: (error: DqliteError) => void;

  constructor() {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#promise = promise;
    this.resolve = resolve;
    this.reject = reject;
    // Prevent an unhandled rejection if no caller waits.
    this.#promise.catch(() => undefined);
  }

  /** @throws DqliteError `ABORTED` naming `what` if `signal` aborts first, or the error passed to `reject` */
  async wait(signal: AbortSignal | undefined, what: string): Promise<void> {
    if (signal === undefined) return this.#promise;
    if (!(await untilAbort(this.#promise, signal))) {
      throw new DqliteError('ABORTED', { what }, { cause: signal.reason });
    }
  }
}
