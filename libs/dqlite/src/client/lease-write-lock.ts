/** A lease's hold on its client's write lock. */
import { DqliteError } from '../errors/index.js';
import type { Deadline } from './deadline.js';
import type { FifoLock } from './fifo-lock.js';

export class LeaseWriteLock {
  /** Whether the lock was acquired with the lease, and is therefore kept between statements. */
  isKept: boolean;
  readonly #writers: FifoLock;
  readonly #isLeaseReleased: () => boolean;
  #isHeld: boolean;
  /** Concurrent statements share one wait. */
  #pending: Promise<void> | undefined;

  constructor(writers: FifoLock, isHeld: boolean, isLeaseReleased: () => boolean) {
    this.#writers = writers;
    this.#isHeld = this.isKept = isHeld;
    this.#isLeaseReleased = isLeaseReleased;
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  async acquire(deadline: Deadline): Promise<void> {
    while (!this.#isHeld) {
      if (this.#pending === undefined && this.#writers.tryAcquire()) {
        this.#isHeld = true;
        return;
      }
      this.#pending ??= this.#wait(deadline);
      await this.#pending;
    }
  }

  release(): void {
    if (this.#isHeld) this.#writers.release();
    this.#isHeld = this.isKept = false;
  }

  async #wait(deadline: Deadline): Promise<void> {
    try {
      await this.#writers.acquire(deadline);
    } finally {
      this.#pending = undefined;
    }
    this.#isHeld = true;
    if (!this.#isLeaseReleased()) return;
    this.release();
    throw new DqliteError('CLOSED', { what: 'The lease' });
  }
}
