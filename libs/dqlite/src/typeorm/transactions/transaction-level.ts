/**
 * A transaction, or a savepoint that is nested in it.
 *
 * Savepoints form a stack, and rolling one back undoes everything that the connection ran after it. A nested level
 * therefore has exclusive use of the connection while it is open. Its parent's statements, its siblings and its
 * parent's end all wait for it.
 */
import type { Deadline } from '../../client/deadline.js';
import { FifoLock } from '../../client/fifo-lock.js';
import type { SqlConnection, SqlRow } from '../../engine/engine.js';
import { DqliteError } from '../../errors/index.js';
import { afterMicrotasks, nextTurn } from '../../timers.js';
import { BufferedRows } from './buffered-rows.js';
import { releaseHook, retainHook, retainHookWhileReachable } from './late-writes.js';
import type { PendingRows } from '../compat/saved-rows.js';

/** Subjects of the message when a wait times out. */
const WAITING_FOR_CHILD =
  'Waiting for a nested transaction or for the subscribers of a save(), which must not wait for their parent or a sibling,';
const WAITING_FOR_WORK = 'Work that a transaction started and did not await';
const WAITING_FOR_END = 'Waiting for the end of the transaction that started this query';

/** The query runner that opened a level, and how. */
export interface LevelOwner {
  readonly runner: object;
  /** Whether `startTransaction()` opened the level, so that no callback delimits the code that runs inside it. */
  readonly isExplicit: boolean;
  /** Whether the runner's statements belong to the level in any asynchronous context. */
  readonly capturesRunner: boolean;
  /** Set on the outermost level of a read transaction. */
  readonly isReadOnly?: boolean;
}

/** The writes that an optimistic transaction has postponed. */
export interface WriteQueue {
  readonly pendingRows: PendingRows;
  /**
   * Starts them. Statements that reach the level after this call wait for them, so the caller need not.
   *
   * @param isLast whether the commit follows
   */
  send(isLast?: boolean): Promise<unknown> | undefined;
}

/** Creates the deadline of a wait. It is a function because most calls never wait. */
export type DeadlineFactory = () => Deadline;

/** A `failed` level accepts nothing but its rollback. */
type State = 'open' | 'committing' | 'committed' | 'failed' | 'rolled-back';

export class TransactionLevel {
  /** 1 for the outermost level. */
  readonly depth: number;
  /** Set in an optimistic transaction. They go before every other write of this level, and before its children. */
  writes: WriteQueue | undefined;
  private state: State = 'open';
  private failure: unknown;
  private child: TransactionLevel | undefined;
  /** Held by an open child, and by the commit. A statement holds it only while it starts. */
  private readonly lock = new FifoLock(WAITING_FOR_CHILD);
  /** Operations that may send further statements, such as a `save()`. */
  private participants = 0;
  /** What operations wait for between their statements, such as the calls to subscribers. */
  private readonly pending = new Set<Promise<unknown>>();
  private readonly openingChildren = new Set<Promise<unknown>>();
  /** The functions to call when the level ends. Defined from the end of its callback until then. */
  private endListeners: (() => void)[] | undefined;
  /** Requests in progress on the connection; shared by all levels. Each has its own deadline. */
  private readonly running: Set<Promise<unknown>>;
  /** Open streams of the connection; shared by all levels. */
  private readonly streams: Set<BufferedRows>;

  constructor(
    readonly connection: SqlConnection,
    readonly owner: LevelOwner,
    public parent?: TransactionLevel,
  ) {
    this.depth = (parent?.depth ?? 0) + 1;
    this.running = parent?.running ?? new Set();
    this.streams = parent?.streams ?? new Set();
    if (!parent && !this.isReadOnly) retainHook();
  }

  get root(): TransactionLevel {
    return this.parent?.root ?? this;
  }

  get isReadOnly(): boolean {
    return this.root.owner.isReadOnly === true;
  }

  get isOpen(): boolean {
    return this.state === 'open';
  }

  /** Whether this is an optimistic transaction, or is nested in one. */
  get isOptimistic(): boolean {
    return this.writes !== undefined || this.parent?.isOptimistic === true;
  }

  get isCommitted(): boolean {
    return this.state === 'committed';
  }

  /** Whether this is the outermost level, and has committed. */
  get isDurable(): boolean {
    return this.isCommitted && this.parent === undefined;
  }

  /** Whether the reads of its parent run in this level, instead of waiting for its end. */
  get admitsReads(): boolean {
    return this.owner.isExplicit;
  }

  get hasEnded(): boolean {
    return this.state === 'committed' || this.state === 'rolled-back';
  }

  /** Whether the writes of this level have been rolled back, or will be. */
  get isUndone(): boolean {
    return this.state === 'failed' || this.state === 'rolled-back';
  }

  /** This level or, once it has committed, the ancestor that took over its work. */
  get effective(): TransactionLevel {
    return this.isCommitted && this.parent ? this.parent.effective : this;
  }

  /** The level that new work from inside this level joins, or undefined if that work is independent. */
  get joinable(): TransactionLevel | undefined {
    if (this.hasEnded) return this.parent?.joinable;
    return this.state === 'committing' && !this.parent ? undefined : this;
  }

  /** Whether the end of this level has anything to wait for. */
  get isBusy(): boolean {
    return this.participants + this.pending.size + this.running.size + this.lock.taken > 0;
  }

  isWithin(other: TransactionLevel | undefined): boolean {
    return this === other || this.parent?.isWithin(other) === true;
  }

  /** Follows the open children for as long as they match. */
  descend(matches: (owner: LevelOwner) => boolean): TransactionLevel {
    return this.child && matches(this.child.owner) ? this.child.descend(matches) : this;
  }

  /** The level in which a read of this level runs. */
  get levelOfRead(): TransactionLevel {
    return this.child?.admitsReads === true ? this.child.levelOfRead : this;
  }

  /** The outermost open descendant that matches. */
  findDescendant(matches: (owner: LevelOwner) => boolean): TransactionLevel | undefined {
    return this.descend((owner) => !matches(owner)).child;
  }

  /** Registers an operation that the end of this level waits for. @returns a function to call once when it is done */
  participate(): () => void {
    this.participants += 1;
    return () => {
      this.participants -= 1;
    };
  }

  /** Registers work that {@link finish} waits for, even while that work sends no statement. */
  addPending(work: unknown): void {
    if (work instanceof Promise) void keepUntilSettled(this.pending, work);
  }

  /**
   * Waits for the work that the level's callback has started and not awaited. A commit cannot wait for pending work
   * itself, because a subscriber may be the caller of that commit.
   *
   * @throws DqliteError `TIMEOUT` or `ABORTED`, after which the level has failed
   */
  async finish(createDeadline: DeadlineFactory): Promise<void> {
    if (!this.isOpen) return;
    this.endListeners ??= [];
    // Lets an operation that is between two steps reach its next statement.
    await afterMicrotasks();
    if (this.isBusy) await this.settle(createDeadline, this.pending);
  }

  /** Waits for the end of the outermost level. @returns undefined if its callback is running, or if it has ended */
  ending(createDeadline: DeadlineFactory): Promise<void> | undefined {
    if (this.parent) return this.parent.ending(createDeadline);
    const listeners = this.endListeners;
    if (listeners === undefined) return undefined;
    const ended = new Promise<void>((resolve) => listeners.push(resolve));
    return waitUntil(createDeadline(), ended, WAITING_FOR_END);
  }

  /**
   * Runs a statement as soon as no child is open.
   *
   * @param prepare runs first. Later statements wait for it, so that they keep their order.
   */
  async run<T>(
    createDeadline: DeadlineFactory,
    statement: () => Promise<T>,
    prepare?: () => Promise<void>,
  ): Promise<T> {
    const level = this.tryLock() ? this : await this.lockEffective(createDeadline());
    try {
      level.requireOpen();
      if (prepare) {
        await level.track(prepare());
        level.requireOpen();
      }
      return level.track(statement());
    } finally {
      level.lock.release();
    }
  }

  /** Like {@link run}, for a statement that only reads. */
  read<T>(...call: Parameters<typeof this.run<T>>): Promise<T> {
    if (this.openingChildren.size === 0) return this.run(...call);
    // Do not queue behind a child that is about to admit this read.
    const retry = (): Promise<T> => this.levelOfRead.read(...call);
    return Promise.race(this.openingChildren).then(retry, retry);
  }

  /** Registers a child that is waiting for the connection, and will then admit reads. */
  addOpeningChild(opening: Promise<void>): Promise<void> {
    return keepUntilSettled(this.openingChildren, opening);
  }

  /**
   * Starts a stream like any statement. An open stream does not block a later child, which buffers the remaining rows
   * instead.
   */
  async *stream(
    createDeadline: DeadlineFactory,
    source: AsyncIterable<SqlRow>,
  ): AsyncGenerator<SqlRow, void> {
    const rows = new BufferedRows(source);
    try {
      let next = await this.read(createDeadline, () => {
        this.streams.add(rows);
        return rows.next();
      });
      for (; next.done !== true; next = await this.track(rows.next())) yield next.value;
    } finally {
      this.streams.delete(rows);
      await rows.close();
    }
  }

  /**
   * Opens a child once the connection is free. The caller sends its SAVEPOINT, and must end it.
   *
   * @param child its owner, or a level that has not used the connection yet
   */
  async nest(
    createDeadline: DeadlineFactory,
    child: LevelOwner | TransactionLevel,
  ): Promise<TransactionLevel> {
    const level = this.tryLock() ? this : await this.lockEffective(createDeadline());
    try {
      await Promise.allSettled(this.running);
      // Buffer the streams, because the embedded engine reads rows on demand and would show what the child writes.
      for (const rows of this.streams) await rows.bufferAll(createDeadline());
      level.requireOpen();
    } catch (error) {
      level.lock.release();
      throw error;
    }
    level.child =
      child instanceof TransactionLevel
        ? child
        : new TransactionLevel(this.connection, child, level);
    level.child.parent = level;
    return level.child;
  }

  /**
   * Waits for all children, for `pending`, and until the connection is idle. It cannot wait for idle participants,
   * because a query runner may never be released.
   *
   * @throws DqliteError `TIMEOUT` or `ABORTED`, after which the level has failed
   */
  async settle(
    createDeadline: DeadlineFactory,
    pending: ReadonlySet<Promise<unknown>> = new Set(),
  ): Promise<void> {
    if (!this.isBusy || !this.isOpen) return;
    const deadline = createDeadline();
    try {
      do {
        if (!this.tryLock()) await this.waitForLock(deadline);
        this.lock.release();
        deadline.check(WAITING_FOR_WORK);
        await Promise.allSettled(this.running);
        if (pending.size > 0)
          await waitUntil(deadline, Promise.allSettled(pending), WAITING_FOR_WORK);
        // After one turn of the event loop, an active participant has started its next statement.
        await nextTurn();
      } while (this.isOpen && this.lock.taken + this.running.size + pending.size > 0);
    } catch (error) {
      this.fail(error);
      throw error;
    }
  }

  /** @param send commits or releases the savepoint; if it fails, the level stays open */
  async commit(createDeadline: DeadlineFactory, send: () => Promise<unknown>): Promise<void> {
    if (this.isBusy) await this.settle(createDeadline);
    if (!this.tryLock()) await this.waitForLock(createDeadline());
    try {
      this.requireOpen();
      this.state = 'committing';
      await this.afterRunning(send);
    } catch (error) {
      if (this.state === 'committing') this.state = 'open';
      this.lock.release();
      throw error;
    }
    this.close('committed');
    this.leaveParent();
  }

  /** Waits like a commit, but rolls back even if the wait times out. */
  async rollBack(createDeadline: DeadlineFactory, send: () => Promise<unknown>): Promise<void> {
    if (this.state === 'committing') throw transactionEnded();
    if (this.isBusy) await this.settle(createDeadline).catch(() => undefined);
    if (this.hasEnded) throw transactionEnded();
    this.close('rolled-back');
    // An ancestor has failed or rolled back, which undoes this level too.
    if (this.parent && this.parent.child !== this) return;
    try {
      await this.afterRunning(send);
    } catch (error) {
      // Fail the parent, because the writes may still be there.
      this.parent?.fail(error);
      throw error;
    } finally {
      this.leaveParent();
    }
  }

  /** Rejects everything but the rollback with `error`, and fails all descendants. */
  fail(error: unknown): void {
    if (this.state === 'failed' || this.hasEnded) return;
    this.failure = error;
    this.close('failed');
  }

  /** Ends the outermost level, because its connection is being released. */
  discard(): void {
    if (!this.hasEnded) this.close('rolled-back');
  }

  private tryLock(): boolean {
    return this.isOpen && this.lock.tryAcquire();
  }

  /** Waits for a commit in progress, because the level stays open if the commit fails. */
  private async waitForLock(deadline: Deadline): Promise<void> {
    if (this.state !== 'committing') this.requireOpen();
    await this.lock.acquire(deadline);
  }

  /** @returns the level whose lock the caller now holds: an ancestor, if this one committed in the meantime */
  private async lockEffective(deadline: Deadline): Promise<TransactionLevel> {
    try {
      await this.waitForLock(deadline);
      return this;
    } catch (error) {
      if (this.isCommitted && this.parent) return this.parent.lockEffective(deadline);
      throw error;
    }
  }

  private requireOpen(): void {
    if (!this.isOpen) throw this.rejection();
  }

  private rejection(): DqliteError {
    const { failure } = this;
    return failure instanceof DqliteError ? failure : transactionEnded(failure);
  }

  protected close(state: State): void {
    this.state = state;
    if (!this.isReadOnly) {
      if (this.isUndone) retainHookWhileReachable(this);
      if (this.hasEnded && !this.parent) releaseHook();
    }
    this.endListeners?.forEach((listener) => listener());
    this.endListeners = undefined;
    // Create the error only for a waiter, because it costs more than the rest of an empty transaction.
    if (this.lock.waiting > 0) this.lock.close(this.rejection());
    this.child?.fail(transactionEnded(this.failure));
    this.child = undefined;
  }

  private leaveParent(): void {
    if (this.parent?.child !== this) return;
    this.parent.child = undefined;
    this.parent.lock.release();
  }

  /** A statement can take several requests, none of which may arrive after the end of its level. */
  private afterRunning(send: () => Promise<unknown>): Promise<unknown> {
    return this.track(
      this.running.size === 0 ? send() : Promise.allSettled(this.running).then(send),
    );
  }

  private track<T>(request: Promise<T>): Promise<T> {
    return keepUntilSettled(this.running, request);
  }
}

function keepUntilSettled<T>(set: Set<Promise<unknown>>, promise: Promise<T>): Promise<T> {
  const forget = (): void => void set.delete(promise);
  set.add(promise);
  promise.then(forget, forget);
  return promise;
}

async function waitUntil(deadline: Deadline, event: Promise<unknown>, what: string): Promise<void> {
  await new Promise((resolve, reject) => {
    const disarm = deadline.onOver(() => reject(deadline.error(what)));
    event.finally(disarm).then(resolve, reject);
  });
}

export function transactionEnded(cause?: unknown): DqliteError {
  return new DqliteError('TRANSACTION_ENDED', { address: 'the database' }, { cause });
}
