/** A FIFO lock in which callers with priority overtake the others, as long as they have not used up their share. */
import { performance } from '../timers.js';
import type { Deadline } from './deadline.js';
import { FifoLock, type Waiter } from './fifo-lock.js';
import { PriorityShare } from './priority-share.js';
import { QueuePace, type PaceMark } from './queue-pace.js';

/** The queue of the callers without priority. All times are in milliseconds. */
export interface Backlog {
  readonly waiting: number;
  /** How long the first of them has waited. */
  readonly oldestWaitMs: number;
  /** How long the queue has needed for each caller during that time. */
  readonly msPerCaller: number;
  /** How long the current holder has had the lock. */
  readonly turnMs: number;
}

export const NO_BACKLOG: Backlog = { waiting: 0, oldestWaitMs: 0, msPerCaller: 0, turnMs: 0 };

/** A _turn_ is the time from one acquisition to the next release. */
export class PriorityLock extends FifoLock {
  readonly #withPriority = new Set<Waiter>();
  readonly #others = new Map<Waiter, PaceMark>();
  readonly #pace = new QueuePace();
  readonly #share = new PriorityShare();
  #turnBeganAt = 0;
  /** The callers without priority whose work the current turn does. */
  #served = 0;

  get backlog(): Backlog {
    const oldest = this.#oldest;
    if (oldest === undefined) return NO_BACKLOG;
    const now = performance.now();
    return {
      waiting: this.#others.size,
      oldestWaitMs: now - oldest.at,
      msPerCaller: this.#pace.msPerCallerSince(oldest),
      turnMs: now - this.#turnBeganAt,
    };
  }

  /**
   * Records how long a holder has kept the database's other writers waiting. That differs from its turn if it has waited
   * on the leader, or has shared its commit.
   */
  charge({ hasPriority }: Deadline, ms: number): void {
    this.#share.record(hasPriority, ms, performance.now());
  }

  override tryAcquire(): boolean {
    if (!super.tryAcquire()) return false;
    this.#beginTurn(performance.now(), false);
    return true;
  }

  /** Removes a waiter whose work the holder has done. */
  override withdraw(waiter: Waiter): void {
    if (this.#others.has(waiter)) this.#served += 1;
    super.withdraw(waiter);
  }

  protected override added(waiter: Waiter): void {
    if (waiter.deadline.hasPriority) this.#withPriority.add(waiter);
    else this.#others.set(waiter, this.#pace.mark(performance.now()));
  }

  protected override removed(waiter: Waiter): void {
    if (!this.#others.delete(waiter)) this.#withPriority.delete(waiter);
  }

  protected override next(): Waiter | undefined {
    const now = performance.now();
    this.#pace.record(now - this.#turnBeganAt, this.#served, this.#oldest);
    const mayOvertake = this.#withPriority.size > 0 && this.#share.mayOvertake(now);
    const next = mayOvertake ? this.#withPriority.values().next().value : super.next();
    this.#beginTurn(now, next?.deadline.hasPriority === true);
    return next;
  }

  get #oldest(): PaceMark | undefined {
    return this.#others.size === 0 ? undefined : this.#others.values().next().value;
  }

  #beginTurn(now: number, hasPriority: boolean): void {
    this.#turnBeganAt = now;
    this.#served = hasPriority ? 0 : 1;
  }
}
