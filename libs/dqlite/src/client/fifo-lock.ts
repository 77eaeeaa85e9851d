/** A lock or counting semaphore that serves waiters in FIFO order. */
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import { DqliteError } from '../errors/index.js';
import type { Deadline } from './deadline.js';
import { Watchdog } from './watchdog.js';

/** An entry in the queue. */
export interface Waiter {
  readonly deadline: Deadline;
  readonly onAbort: (() => void) | undefined;
  readonly granted: () => void;
  readonly rejected: (error: DqliteError) => void;
}

export class FifoLock {
  readonly #what: string;
  /** The maximum number of concurrent holders. */
  readonly size: number;
  #taken = 0;
  #holder: Deadline | undefined;
  #closed: DqliteError | undefined;
  readonly #waiters = new Set<Waiter>();
  readonly #watchdog = new Watchdog((now) => this.#expire(now));

  /** @param what the subject of the error message for a timeout or an abort */
  constructor(what: string, size = 1) {
    this.#what = what;
    this.size = size;
  }

  /** The number of holders. */
  get taken(): number {
    return this.#taken;
  }

  get isFull(): boolean {
    return this.#taken >= this.size;
  }

  /** The deadline of the call that has last acquired the lock, until the next release. Not set by {@link tryAcquire}. */
  get holder(): Deadline | undefined {
    return this.#holder;
  }

  /** The number of waiters. */
  get waiting(): number {
    return this.#waiters.size;
  }

  /** Acquires the lock if it is free. A free lock has no waiters, so this cannot overtake one. */
  tryAcquire(): boolean {
    if (this.isFull || this.#closed !== undefined) return false;
    this.#taken++;
    return true;
  }

  /**
   * Waits for the lock.
   *
   * @throws DqliteError TIMEOUT or ABORTED when `deadline` expires, or the error passed to {@link close}
   */
  acquire(deadline: Deadline): Promise<void> {
    return new Promise((resolve, reject) => this.request(deadline, resolve, reject));
  }

  /**
   * Like {@link acquire}, but without the delay of a promise. `granted` is called synchronously, either now if the lock
   * is free, or from the {@link release} that hands it over.
   *
   * @returns the queue entry, if the caller has to wait
   */
  request(
    deadline: Deadline,
    granted: () => void,
    rejected: (error: DqliteError) => void,
  ): Waiter | undefined {
    const { signal } = deadline;
    const error = this.#closed ?? (deadline.isOver ? deadline.error(this.#what) : undefined);
    if (error !== undefined) {
      rejected(error);
      return undefined;
    }
    if (this.tryAcquire()) {
      this.#holder = deadline;
      granted();
      return undefined;
    }
    const waiter: Waiter = {
      deadline,
      granted,
      rejected,
      onAbort: signal === undefined ? undefined : () => this.#expireWaiter(waiter),
    };
    if (waiter.onAbort !== undefined) addAbortHandler(signal, waiter.onAbort);
    this.#waiters.add(waiter);
    this.added?.(waiter);
    this.#watchdog.watch(deadline.at);
    return waiter;
  }

  /** Removes a waiter from the queue without calling its callbacks. */
  withdraw(waiter: Waiter): void {
    if (this.#waiters.has(waiter)) this.#remove(waiter);
  }

  /** Hands the lock to the next waiter, or frees it. Only the holder may call this. */
  release(): void {
    const waiter = this.next();
    this.#holder = waiter?.deadline;
    if (waiter !== undefined) {
      this.#remove(waiter);
      waiter.granted();
      return;
    }
    this.#taken--;
    this.#watchdog.stop();
  }

  /** Rejects current and future waiters. The holder keeps the lock. */
  close(error: DqliteError): void {
    this.#closed ??= error;
    this.#watchdog.stop();
    for (const waiter of this.#waiters) {
      this.#remove(waiter);
      waiter.rejected(error);
    }
  }

  /** Chooses the waiter that gets the lock. Called once for each release. */
  protected next(): Waiter | undefined {
    return this.#waiters.size === 0 ? undefined : this.#waiters.values().next().value;
  }

  protected added?(waiter: Waiter): void;
  protected removed?(waiter: Waiter): void;

  #expireWaiter(waiter: Waiter): void {
    this.#remove(waiter);
    waiter.rejected(waiter.deadline.error(this.#what));
  }

  #remove(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    this.removed?.(waiter);
    if (waiter.onAbort !== undefined) {
      removeAbortHandler(waiter.deadline.signal, waiter.onAbort);
    }
  }

  #expire(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const waiter of this.#waiters) {
      if (waiter.deadline.at <= now) this.#expireWaiter(waiter);
      else next = Math.min(next, waiter.deadline.at);
    }
    return next;
  }
}
