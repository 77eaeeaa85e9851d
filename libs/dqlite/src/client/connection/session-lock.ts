/** Whose turn it is on a connection: one statement, or one group that belongs together, at a time. */
import { DqliteError } from '../../errors/index.js';
import type { Deadline } from '../deadline.js';
import { FifoLock } from '../fifo-lock.js';
import type { Channel } from './channel.js';
import type { TransactionState } from './transaction-state.js';

export class SessionLock {
  readonly #channel: Channel;
  readonly #transaction: TransactionState;
  readonly #lock = new FifoLock('A statement waiting for the connection');
  /** How many users of the connection have left it. */
  #generation = 0;

  constructor(channel: Channel, transaction: TransactionState) {
    this.#channel = channel;
    this.#transaction = transaction;
  }

  /** Whether no statement has the turn or waits for it. */
  get isFree(): boolean {
    return this.#lock.taken === 0;
  }

  /** Whether a statement waits. */
  get hasWaiters(): boolean {
    return this.#lock.waiting > 0;
  }

  /** Takes the turn if it is free. */
  tryAcquire(): boolean {
    return this.#lock.tryAcquire();
  }

  /**
   * Waits for the turn. Behind the COMMIT or ROLLBACK of the transaction to which it was given, a statement would
   * commit by itself, so it is refused; so is one whose user has left the connection.
   *
   * @throws DqliteError `TRANSACTION_ENDED`; TIMEOUT or ABORTED at the end of `deadline`
   */
  async acquire(deadline: Deadline): Promise<void> {
    if (this.tryAcquire()) return;
    const { current } = this.#transaction;
    const generation = this.#generation;
    this.#channel.resume();
    await this.#lock.acquire(deadline);
    const hasEnded = current !== undefined && current !== this.#transaction.current;
    if (!hasEnded && generation === this.#generation) return;
    this.release();
    throw new DqliteError('TRANSACTION_ENDED', { address: this.#channel.address });
  }

  /** Hands the turn to the next. */
  release(): void {
    this.#lock.release();
  }

  /** Runs `work` in the turn. @throws as {@link acquire}, and whatever `work` rejects with */
  async run<T>(deadline: Deadline, work: () => Promise<T>): Promise<T> {
    await this.acquire(deadline);
    try {
      return await work();
    } finally {
      this.release();
    }
  }

  /** The user of the connection leaves it: what waits now will be refused. */
  invalidateWaiters(): void {
    this.#generation++;
  }
}
