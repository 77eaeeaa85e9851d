/** Group commit: whoever may write takes along the writes that wait behind it, in one transaction and one round of Raft. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { clearTimeout, setImmediate, setTimeout } from '../../timers.js';
import type { SqlParameter } from '../../values.js';
import type { Receiver } from '../connection/exchanges.js';
import type { Step } from '../connection/sequence.js';
import { outcomeUnknown } from '../connection/server-failure.js';
import type { SqlSession } from '../connection/sql-session.js';
import type { WriteOutcome, PreparedWrite, WriteResult } from '../connection/write-batch.js';
import { Deadline } from '../deadline.js';
import type { FifoLock, Waiter } from '../fifo-lock.js';
import { finalError, isRetryable } from '../leader/retry.js';
import type { StatementOptions } from '../leader/statement-options.js';
import type { Statement } from '../sql/statement.js';
import { CommitMarkers } from './commit-markers.js';
import { SlowStatements } from './slow-statements.js';

/** More share a round of Raft, and wait for each other: the answers come together. */
const MAX_WRITES = 64;
/** Bytes of their requests, for the same reason, and since a log keeps its latest entries in memory. */
const MAX_BYTES = 256 * 1024;
/** Of those that wait; the others cannot be shared, or not yet, and looking at them takes time. */
const MAX_SCANNED = 4 * MAX_WRITES;

/** Those who were just answered together get so long to write again, milliseconds; a round of Raft takes longer. */
const LINGER_MS = 1;

/** Subject of the message when a wait is over. */
const OPERATION = 'A request to the database';

/** A statement that stands alone. */
export interface Write {
  readonly statement: Statement;
  readonly parameters: readonly SqlParameter[];
  /** Queries that run directly after it, in the same transaction. */
  readonly reads?: readonly Step[];
  readonly deadline: Deadline;
  readonly options: StatementOptions | undefined;
}

export interface GroupCommitHost {
  /** The database's queue of writers. */
  readonly writers: FifoLock;
  /** Sends `write` by `send` on a connection, again where that is safe, and calls `onSettled` before it tells `caller`. */
  run(
    write: Write,
    send: (session: SqlSession, receiver: Receiver<WriteResult>) => void,
    caller: Receiver<WriteResult>,
    onSettled: () => void,
  ): void;
  /** Calls `work`, which may be repeated, with a connection to the leader until it succeeds; for the holder of the ticket. */
  onLeader<T>(deadline: Deadline, work: (session: SqlSession) => Promise<T>): Promise<T>;
  /** Counts somebody who was told that nobody knows. */
  countUnknownOutcome(): void;
}

/** Somebody who waits for a write. */
interface PendingWrite {
  readonly write: Write;
  readonly caller: Receiver<WriteResult>;
  /** In the queue of writers, which ends the wait at the deadline. Kept until the write has landed for good. */
  waiter: Waiter | undefined;
  /** Since its write was sent, and while somebody waits for it. */
  batch: Batch | undefined;
  /** Whether it must share nothing any more. */
  isUnbatchable: boolean;
  /** Why it cannot be run again: the queue is closed. */
  closedError: DqliteError | undefined;
  /** The error of an earlier attempt whose outcome is unknown. */
  unknownOutcome: unknown;
}

/** Writes on their way, in one transaction. */
class Batch {
  readonly address: string;
  readonly writes: PreparedWrite[] = [];
  readonly entries: PendingWrite[] = [];
  readonly #abort = new AbortController();
  /** Of all together: when the last one has left. */
  readonly deadline = new Deadline({ signal: this.#abort.signal, deadlineMs: Infinity });
  #bytes = 0;

  constructor(address: string) {
    this.address = address;
  }

  /** @returns whether there was room for it */
  add(pending: PendingWrite, write: PreparedWrite): boolean {
    this.#bytes += write.frame.length;
    if (this.writes.length > 0 && this.#bytes > MAX_BYTES) return false;
    this.writes.push(write);
    this.entries.push(pending);
    pending.batch = this;
    return true;
  }

  /** The time of one of them is over; the others go on. @returns what to tell: nobody knows */
  cancel(pending: PendingWrite): DqliteError {
    pending.batch = undefined;
    if (this.entries.every(({ batch }) => batch !== this)) this.#abort.abort();
    return outcomeUnknown(pending.write.deadline.error(OPERATION), this.address);
  }
}

/** How a flight ended. */
type BatchOutcome =
  | { readonly outcomes: readonly WriteOutcome[] }
  /**
   * None of the writes had an effect (`repeat`, or `alone` where one of them is to blame), or nobody knows whether they
   * had (`unknownOutcome`).
   */
  | { readonly error: unknown; readonly next: 'retry' | 'unbatch' | 'unknown' };

export class GroupCommit {
  readonly #host: GroupCommitHost;
  readonly #markers = new CommitMarkers();
  readonly #slow = new SlowStatements();
  /** In the order of the queue of writers, in which each has its place. */
  readonly #waiting = new Set<PendingWrite>();
  /** Lets the next flight go, while it waits for those of the last one. */
  #linger: { readonly expected: number; readonly proceed: () => void } | undefined;

  constructor(host: GroupCommitHost) {
    this.#host = host;
  }

  /** Whether a statement can share a transaction with others without either of them noticing. */
  static accepts({ kind, preparable, useQuery }: Statement): boolean {
    return kind === 'write' && preparable && !useQuery;
  }

  /** Runs `write` as soon as it may write, or together with somebody who may. */
  exec(write: Write): Promise<WriteResult> {
    return new Promise((done, failed) => {
      const pending: PendingWrite = {
        write,
        caller: { done, failed: (error) => failed(finalError(error, pending.unknownOutcome)) },
        waiter: undefined,
        batch: undefined,
        isUnbatchable: false,
        closedError: undefined,
        unknownOutcome: undefined,
      };
      pending.waiter = this.#host.writers.request(
        write.deadline,
        () => this.#onLockAcquired(pending),
        (error) => this.#onRejected(pending, error),
      );
      if (pending.waiter === undefined) return;
      this.#waiting.add(pending);
      if (this.#waiting.size === this.#linger?.expected) this.#linger.proceed();
    });
  }

  /** It is the turn of `pending`. */
  #onLockAcquired(pending: PendingWrite): void {
    this.#waiting.delete(pending);
    let batch: Batch | undefined;
    const send = (session: SqlSession, receiver: Receiver<WriteResult>): void => {
      const ownWrite = this.#batchableWrite(pending, session);
      if (ownWrite === undefined) return this.#sendUnbatched(pending.write, session, receiver);
      if (!this.#markers.isRegistered) {
        const registered = this.#register(pending, session);
        return void registered.then(() => send(session, receiver)).catch(receiver.failed);
      }
      batch = new Batch(session.address);
      return void this.#runBatch(batch, pending, ownWrite, session, receiver);
    };
    this.#host.run(pending.write, send, pending.caller, () => {
      const batchSize = batch?.entries.length ?? 0;
      // Those who were answered may write again within this turn of the event loop, and then all travel together.
      if (batchSize > 0 || this.#waiting.size > 0)
        setImmediate(() => this.#waitForWriters(batchSize));
      else this.#host.writers.release();
    });
  }

  /**
   * Registers the client before its first group. If the database rejects that, `pending` commits by itself.
   *
   * @throws DqliteError that says that the write of `pending` was not executed
   */
  async #register(pending: PendingWrite, session: SqlSession): Promise<void> {
    const { deadline } = pending.write;
    try {
      await this.#markers.register(session, deadline);
    } catch (error) {
      if (isDqliteError(error, 'SQL', 'CONSTRAINT')) {
        pending.isUnbatchable = true;
        return;
      }
      if (!isDqliteError(error) || error.outcome !== 'unknown') throw error;
      deadline.check(OPERATION);
      throw new DqliteError('LEADERSHIP_LOST', { address: session.address }, { cause: error });
    }
  }

  /**
   * Hands the right to write on when as many wait as were just answered, or soon after. Else the first one to come back
   * would travel alone, and the others wait for its round of Raft.
   */
  #waitForWriters(expected: number): void {
    const { writers } = this.#host;
    // Transactions may wait there as well.
    if (this.#waiting.size >= expected || writers.waiting > this.#waiting.size) {
      writers.release();
      return;
    }
    const proceed = (): void => {
      clearTimeout(timer);
      this.#linger = undefined;
      writers.release();
    };
    const timer = setTimeout(proceed, LINGER_MS);
    this.#linger = { expected, proceed };
  }

  /** What `pending` sends, if it can share a transaction and somebody waits who can as well. */
  #batchableWrite(pending: PendingWrite, session: SqlSession): PreparedWrite | undefined {
    if (this.#waiting.size === 0 || this.#isUnbatchable(pending) || !session.isFree)
      return undefined;
    const ownWrite = session.batchable(
      pending.write.statement,
      pending.write.parameters,
      pending.write.reads,
    );
    return ownWrite === undefined || this.#batchable(session).next().done === true
      ? undefined
      : ownWrite;
  }

  /** Those who wait and can share a transaction. Who cannot be sent at all is told so. */
  *#batchable(session: SqlSession): Generator<readonly [PendingWrite, PreparedWrite]> {
    let scanned = 0;
    for (const pending of this.#waiting) {
      scanned += 1;
      if (scanned > MAX_SCANNED) return;
      if (this.#isUnbatchable(pending)) continue;
      const { statement, parameters, reads } = pending.write;
      let write: PreparedWrite | undefined;
      try {
        write = session.batchable(statement, parameters, reads);
      } catch (error) {
        this.#dequeue(pending);
        pending.caller.failed(error);
      }
      if (write !== undefined) yield [pending, write];
    }
  }

  #isUnbatchable({ isUnbatchable, write }: PendingWrite): boolean {
    return isUnbatchable || this.#slow.has(write.statement);
  }

  #sendUnbatched(write: Write, session: SqlSession, receiver: Receiver<WriteResult>): void {
    const { statement, parameters, reads, deadline } = write;
    const timed = this.#slow.has(statement) ? this.#slow.timed(statement, receiver) : receiver;
    if (reads !== undefined) {
      session
        .sequence([{ statement, parameters }, ...reads], deadline)
        .then(timed.done, timed.failed);
    } else if (!session.tryExec(statement, parameters, deadline, timed)) {
      session.exec(statement, parameters, deadline).then(timed.done, timed.failed);
    }
  }

  /** @param receiver is told what became of `owner`, after the others */
  async #runBatch(
    batch: Batch,
    owner: PendingWrite,
    ownWrite: PreparedWrite,
    session: SqlSession,
    receiver: Receiver<WriteResult>,
  ): Promise<void> {
    const timeout = owner.write.deadline.toSignal();
    // The queue of writers sees to the deadlines of the others.
    const cancel = (): void => void (owner.batch && this.#cancel(owner, owner.batch));
    timeout.signal.addEventListener('abort', cancel, { once: true });
    const fillBatch = (): void => {
      batch.add(owner, ownWrite);
      for (const [pending, write] of this.#batchable(session)) {
        if (batch.writes.length === MAX_WRITES || !batch.add(pending, write)) return;
      }
    };
    const outcome = await this.#commitBatch(batch, fillBatch, session, owner.write.deadline);
    timeout.dispose();
    for (const [at, pending] of batch.entries.entries()) {
      if (pending !== owner) this.#deliverResult(pending, outcome, at);
    }
    const wasSent = batch.entries.length > 0;
    const wasCanceled = wasSent && owner.batch === undefined;
    owner.batch = undefined;
    if (wasCanceled) return receiver.failed(owner.write.deadline.error(OPERATION));
    if ('outcomes' in outcome) return deliver(receiver, outcome.outcomes[0]);
    if (outcome.next !== 'unbatch' || !wasSent) return receiver.failed(outcome.error);
    owner.isUnbatchable = true;
    return this.#sendUnbatched(owner.write, session, receiver);
  }

  /** @param board called when the writes are about to leave; until then, those who wait may give up as ever */
  async #commitBatch(
    { address, writes, deadline }: Batch,
    fillBatch: () => void,
    session: SqlSession,
    beginDeadline: Deadline,
  ): Promise<BatchOutcome> {
    const { number, writes: first } = this.#markers.next();
    try {
      const { outcomes, commitError } = await session.runBatch(beginDeadline, () => {
        fillBatch();
        return { first, writes, deadline };
      });
      for (const [at, { statement }] of writes.entries()) {
        this.#slow.record(statement, outcomes[at]?.ms ?? 0);
      }
      if (commitError === undefined) return { outcomes };
      const isCommitted = await this.#host
        .onLeader(deadline, (other) => this.#markers.isCommitted(number, other, deadline))
        .catch(() => undefined);
      if (isCommitted === undefined) return { error: commitError, next: 'unknown' };
      if (isCommitted) return { outcomes };
      const error = new DqliteError('LEADERSHIP_LOST', { address }, { cause: commitError });
      return { error, next: 'retry' };
    } catch (error) {
      if (isDqliteError(error, 'OUTCOME_UNKNOWN')) return { error, next: 'unknown' };
      return { error, next: isRetryable(error) ? 'retry' : 'unbatch' };
    }
  }

  /** Tells one of the others, or leaves it in its place, from which it travels again. */
  #deliverResult(pending: PendingWrite, outcome: BatchOutcome, at: number): void {
    if (pending.batch === undefined) return;
    pending.batch = undefined;
    if ('outcomes' in outcome) {
      this.#dequeue(pending);
      return deliver(pending.caller, outcome.outcomes[at]);
    }
    const { error, next } = outcome;
    if (next === 'unbatch') pending.isUnbatchable = true;
    if (next === 'unknown') pending.unknownOutcome = error;
    const isUnknown = next === 'unknown' && pending.write.options?.idempotent !== true;
    if (!isUnknown && pending.closedError === undefined) return;
    this.#dequeue(pending);
    if (isUnknown) this.#host.countUnknownOutcome();
    pending.caller.failed(isUnknown ? error : pending.closedError);
  }

  #dequeue(pending: PendingWrite): void {
    this.#waiting.delete(pending);
    if (pending.waiter !== undefined) this.#host.writers.withdraw(pending.waiter);
  }

  /** The queue of writers does not let `pending` wait any longer. */
  #onRejected(pending: PendingWrite, error: DqliteError): void {
    this.#waiting.delete(pending);
    if (pending.batch === undefined) return pending.caller.failed(error);
    if (isDqliteError(error, 'CLOSED')) {
      // What is on its way when the client closes may come to its end.
      pending.closedError = error;
      return;
    }
    this.#cancel(pending, pending.batch);
  }

  #cancel(pending: PendingWrite, batch: Batch): void {
    this.#host.countUnknownOutcome();
    pending.caller.failed(batch.cancel(pending));
  }
}

function deliver({ done, failed }: Receiver<WriteResult>, outcome: WriteOutcome | undefined): void {
  const result = outcome?.result;
  if (result === undefined || isDqliteError(result)) failed(result);
  else done(result);
}
