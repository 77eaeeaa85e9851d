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
  readonly connect: (deadline: Deadline) => Promise<DqliteConnection>;
  /** Receives a new connection whose waiter has got another one. */
  readonly keep: (connection: DqliteConnection) => void;
}

export class ConnectionWaiters {
  readonly #options: ConnectionWaitersOptions;
  /** In the order of arrival. A waiter that opens no connection itself has a function that cancels its timeout. */
  readonly #waiters = new Map<ConnectionWaiter, (() => void) | undefined>();
  /** The connections that are being opened for waiters that have left. */
  #unclaimed = 0;

  constructor(options: ConnectionWaitersOptions) {
    this.#options = options;
  }

  /** Opens a connection for the waiter, unless an unclaimed one is about to become available. */
  add(waiter: ConnectionWaiter): void {
    const { deadline } = waiter;
    if (this.#unclaimed > 0 && !deadline.isOver) {
      this.#waiters.set(
        waiter,
        deadline.onOver(() => this.#retry(waiter)),
      );
      return;
    }
    this.#waiters.set(waiter, undefined);
    this.#options.connect(deadline).then(
      (connection) =>
        this.#waiters.delete(waiter) ? waiter.opened(connection) : this.#endUnclaimed(connection),
      (error: unknown) =>
        this.#waiters.delete(waiter) ? waiter.failed(error) : this.#endUnclaimed(),
    );
  }

  /** Call this when a connection has become idle. */
  offer(): void {
    const [first] = this.#waiters.keys();
    if (first !== undefined) this.#retry(first);
  }

  #retry(waiter: ConnectionWaiter): void {
    if (!this.#waiters.has(waiter)) return;
    const disarm = this.#waiters.get(waiter);
    this.#waiters.delete(waiter);
    if (disarm === undefined) this.#unclaimed += 1;
    else disarm();
    waiter.retry();
  }

  #endUnclaimed(connection?: DqliteConnection): void {
    this.#unclaimed -= 1;
    if (connection !== undefined) this.#options.keep(connection);
    for (const [waiter, disarm] of Array.from(this.#waiters))
      if (disarm !== undefined) this.#retry(waiter);
  }
}
