/**
 * The callers of a pool that has no idle connection. Each takes the first that becomes available, whether it is new or
 * returned. A busy leader can take seconds for a TLS handshake, but milliseconds for another caller's statement.
 */
import type { DqliteConnection } from '../connection/connection.js';
import type { Deadline } from '../deadline.js';

export interface ConnectionWaiter {
  readonly deadline: Deadline;
  readonly mayTakeIdle: () => boolean;
  /** Receives the connection that was opened for this waiter. */
  readonly opened: (connection: DqliteConnection) => void;
  readonly failed: (error: unknown) => void;
  /** Makes the waiter look for an idle connection again. */
  readonly retry: () => void;
}

export interface ConnectionWaitersOptions {
  /** @param left aborts when the connection is no longer needed */
  readonly connect: (deadline: Deadline, left: AbortSignal) => Promise<DqliteConnection>;
  /** Receives a new connection whose waiter has got another one. */
  readonly keep: (connection: DqliteConnection) => void;
}

export class ConnectionWaiters {
  readonly #options: ConnectionWaitersOptions;
  /** In the order of arrival, each with the function to call if it stops waiting. */
  readonly #waiters = new Map<ConnectionWaiter, () => void>();
  /**
   * The one attempt that continues after its waiter has left. Under load, callers wait for less than a round trip. If
   * every attempt ended with its waiter, the pool would never grow, and each call would start and abort a search.
   * `next` is the later waiter that relies on this attempt.
   */
  #unclaimed: { readonly left: AbortController; next?: ConnectionWaiter } | undefined;

  constructor(options: ConnectionWaitersOptions) {
    this.#options = options;
  }

  /** Opens a connection for the waiter, unless it is first in line for one that is already being opened. */
  add(waiter: ConnectionWaiter): void {
    const { deadline } = waiter;
    if (this.#unclaimed === undefined || this.#waiters.size > 0 || deadline.isOver) {
      return this.#connect(waiter);
    }
    const disarm = deadline.onOver(() => this.#retry(waiter));
    this.#waiters.set(waiter, disarm);
    this.#unclaimed.next = waiter;
  }

  /** Call this when a connection has become idle. */
  offer(): void {
    for (const waiter of this.#waiters.keys()) {
      if (waiter.mayTakeIdle()) return this.#retry(waiter);
    }
  }

  /** Ends the attempt whose waiter has left. */
  close(): void {
    this.#unclaimed?.left.abort(null);
  }

  #connect(waiter: ConnectionWaiter): void {
    const { connect, keep } = this.#options;
    const left = new AbortController();
    this.#waiters.set(waiter, () => {
      if (this.#unclaimed === undefined) this.#unclaimed = { left };
      else left.abort(null);
    });
    void connect(waiter.deadline, left.signal)
      .then(
        (connection) =>
          this.#waiters.delete(waiter) ? waiter.opened(connection) : keep(connection),
        (error: unknown) => this.#waiters.delete(waiter) && waiter.failed(error),
      )
      .finally(() => {
        if (this.#unclaimed?.left !== left) return;
        const { next } = this.#unclaimed;
        this.#unclaimed = undefined;
        // Start another attempt for the caller that relied on the failed one.
        if (next !== undefined) this.#retry(next);
      });
  }

  #retry(waiter: ConnectionWaiter): void {
    const leave = this.#waiters.get(waiter);
    if (leave === undefined) return;
    this.#waiters.delete(waiter);
    leave();
    waiter.retry();
  }
}
