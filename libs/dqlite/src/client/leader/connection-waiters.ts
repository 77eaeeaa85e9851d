/**
 * The callers of a pool that has no idle connection. Each takes the first that becomes available, whether it is new or
 * returned. A busy leader can take seconds for a TLS handshake, but milliseconds for another caller's statement.
 */
import type { DqliteConnection } from '../connection/connection.js';
import type { Deadline } from '../deadline.js';

export interface ConnectionWaiter {
  readonly deadline: Deadline;
  /** Receives the connection that was opened for this waiter. */
  readonly opened: (connection: DqliteConnection) => void;
  readonly failed: (error: unknown) => void;
  /** Makes the waiter look for an idle connection again. */
  readonly retry: () => void;
}

export interface ConnectionWaitersOptions {
  /** @param left aborts when the waiter has got another connection */
  readonly connect: (deadline: Deadline, left: AbortSignal) => Promise<DqliteConnection>;
  /** Receives a new connection whose waiter has got another one. */
  readonly keep: (connection: DqliteConnection) => void;
}

export class ConnectionWaiters {
  readonly #options: ConnectionWaitersOptions;
  /** In the order of arrival. */
  readonly #waiters = new Map<ConnectionWaiter, AbortController>();

  constructor(options: ConnectionWaitersOptions) {
    this.#options = options;
  }

  add(waiter: ConnectionWaiter): void {
    const left = new AbortController();
    this.#waiters.set(waiter, left);
    this.#options.connect(waiter.deadline, left.signal).then(
      (connection) =>
        this.#waiters.delete(waiter) ? waiter.opened(connection) : this.#options.keep(connection),
      (error: unknown) => this.#waiters.delete(waiter) && waiter.failed(error),
    );
  }

  /** Call this when a connection has become idle. */
  offer(): void {
    const [first] = this.#waiters;
    if (first === undefined) return;
    const [waiter, left] = first;
    this.#waiters.delete(waiter);
    left.abort(null);
    waiter.retry();
  }
}
