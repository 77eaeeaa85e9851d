/** Serializes the use of a connection: one statement, sequence or batch at a time. */
import { DqliteError } from '../../errors/index.js';
import type { Deadline } from '../deadline.js';
import { FifoLock } from '../fifo-lock.js';
import type { Channel } from './channel.js';
import type { TransactionState } from './transaction-state.js';

export class SessionLock {
  readonly #lock = new FifoLock('A statement waiting for the connection');
  /** Increases each time a caller releases the connection. */
  #generation = 0;

  constructor(
    private readonly channel: Channel,
    private readonly transaction: TransactionState,
  ) {}

  /** Whether no statement holds the lock or waits for it. */
  get isFree(): boolean {
    return this.#lock.taken === 0;
  }

  get hasWaiters(): boolean {
    return this.#lock.waiting > 0;
  }

  /** Acquires the lock if it is free. */
  tryAcquire(): boolean {
    return this.#lock.tryAcquire();
  }

  /**
   * Waits for the lock. Rejects if the statement's transaction ended during the wait, because the statement would then
   * autocommit. Also rejects if its caller released the connection during the wait.
   *
   * @throws DqliteError `TRANSACTION_ENDED`; TIMEOUT or ABORTED when `deadline` expires
   */
  async acquire(deadline: Deadline): Promise<void> {
    if (this.tryAcquire()) return;
    const { current } = this.transaction;
    const generation = this.#generation;
    this.channel.resume();
    await this.#lock.acquire(deadline);
    const hasEnded = current !== undefined && current !== this.transaction.current;
    if (!hasEnded && generation === this.#generation) return;
    this.release();
    throw new DqliteError('TRANSACTION_ENDED', { address: this.channel.address });
  }

  release(): void {
    this.#lock.release();
  }

  /** Runs `work` while holding the lock. @throws the errors of {@link acquire} and of `work` */
  async run<T>(deadline: Deadline, work: () => Promise<T>): Promise<T> {
    await this.acquire(deadline);
    try {
      return await work();
    } finally {
      this.release();
    }
  }

  /** Makes every current waiter fail. Called when a caller releases the connection. */
  invalidateWaiters(): void {
    this.#generation++;
  }
}
