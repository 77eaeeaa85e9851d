/**
 * Group commit: the holder of the write lock batches the queued writes with its own, into one transaction and one Raft
 * round trip.
 */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { clearTimeout, setImmediate, setTimeout } from '../../timers.js';
import type { Receiver } from '../connection/exchanges.js';
import type { Outcome } from '../connection/pipeline.js';
import { EMPTY_RESULT, needsSavepoint } from '../connection/sequence.js';
import type { BatchRequest, SqlSession } from '../connection/sql-session.js';
import type { ExecResult } from '../connection/statement-runner.js';
import type { PreparedWrite } from '../connection/write-batch.js';
import type { Deadline } from '../deadline.js';
import type { FifoLock } from '../fifo-lock.js';
import { finalError, isRetryable } from '../leader/retry.js';
import type { Statement } from '../../sql/statement.js';
import { Batch, OPERATION, type PendingWrite, type Write, type WriteResult } from './batch.js';
import { CommitMarkers } from './commit-markers.js';
import { DeferredKeyFound, DeferredKeys, FIND_DEFERRED_KEY } from './deferred-keys.js';
import { SlowStatements } from './slow-statements.js';

/** A larger batch saves more Raft round trips, but every write in it waits for all the others. */
const MAX_WRITES = 64;
/** A longer sequence joins no other write's batch, because encoding it would prolong the open transaction. */
const MAX_STEPS = 256;
/** Limits the scan of the queue, which takes time and may find only writes that cannot be batched yet. */
const MAX_SCANNED = 4 * MAX_WRITES;

/** How long to wait for the writers of the previous batch to write again. Shorter than a Raft round trip. */
const LINGER_MS = 1;

export interface GroupCommitHost {
  /** The client's write lock for this database. */
  readonly writers: FifoLock;
  /** Calls `send` with a connection, and retries when that is safe. Calls `onSettled` before it notifies `caller`. */
  run(
    write: Write,
    send: (session: SqlSession, receiver: Receiver<WriteResult>) => void,
    caller: Receiver<WriteResult>,
    onSettled: () => void,
  ): void;
  /** Retries `work` on a connection to the leader until it succeeds. The caller must hold the write lock. */
  onLeader<T>(deadline: Deadline, work: (session: SqlSession) => Promise<T>): Promise<T>;
  /** Counts a write whose outcome is unknown. */
  countUnknownOutcome(): void;
}

/** The outcome of a batch. */
type BatchOutcome =
  | { readonly outcomes: readonly Outcome[] }
  /**
   * - `retry`: no write had an effect.
   * - `unbatch`: no write had an effect, and one of them caused the error, so each must run separately.
   * - `unknown`: the writes may have been committed.
   */
  | { readonly error: unknown; readonly next: 'retry' | 'unbatch' | 'unknown' };

export class GroupCommit {
  readonly #host: GroupCommitHost;
  readonly #markers = new CommitMarkers();
  readonly #slow = new SlowStatements();
  readonly #deferredKeys = new DeferredKeys();
  /** In the same order as their entries in the write lock's queue. */
  readonly #waiting = new Set<PendingWrite>();
  /** Set while the next batch waits for the writers of the previous one. */
  #linger: { readonly expected: number; readonly proceed: () => void } | undefined;

  constructor(host: GroupCommitHost) {
    this.#host = host;
  }

  /** Whether a statement can share a transaction with others without any visible difference. */
  static accepts({ kind, preparable, useQuery }: Statement): boolean {
    return kind === 'write' && preparable && !useQuery;
  }

  /** Runs `write` when it gets the write lock, or earlier in the batch of another write. */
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

  /** Sends the write that has acquired the write lock, in a batch if possible. */
  #onLockAcquired(pending: PendingWrite): void {
    this.#waiting.delete(pending);
    let batch: Batch | undefined;
    const send = (session: SqlSession, receiver: Receiver<WriteResult>): void => {
      const { write, isUnbatchable } = pending;
      // Such a write needs a transaction anyway, so its marker costs no round trip.
      const isCompound = needsSavepoint(write.steps);
      const ownWrite = isCompound ? undefined : this.#batchableWrite(pending, session);
      const needsMarker = (isCompound || write.options?.resolveOutcome === true) && !isUnbatchable;
      if (ownWrite === undefined && !needsMarker)
        return this.#sendUnbatched(write, session, receiver);
      if (!this.#markers.isRegistered) {
        const registered = this.#register(pending, session);
        return void registered.then(() => send(session, receiver)).catch(receiver.failed);
      }
      const run = (encoded: PreparedWrite): void => {
        batch = new Batch(session.address);
        const failed = (error: unknown): void =>
          error instanceof DeferredKeyFound ? send(session, receiver) : receiver.failed(error);
        this.#runBatch(batch, pending, encoded, session, { ...receiver, failed }).catch(failed);
      };
      if (ownWrite !== undefined) return run(ownWrite);
      return void session.encodeForBatch(write.steps, write.deadline).then(run, receiver.failed);
    };
    this.#host.run(pending.write, send, pending.caller, () => {
      const batchSize = batch?.entries.length ?? 0;
      // Wait one turn of the event loop, so that the callers that just got their results can write again and be
      // batched.
      if (batchSize > 1 || this.#waiting.size > 0)
        setImmediate(() => this.#waitForWriters(batchSize));
      else this.#host.writers.release();
    });
  }

  /**
   * Registers the client before its first batch. If the database rejects that, `pending` commits separately.
   *
   * @throws DqliteError that reports the write as not executed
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
   * Releases the write lock when `expected` writes are queued, or after {@link LINGER_MS}. Otherwise the first writer
   * to return would commit alone, and the others would wait for its Raft round trip.
   */
  #waitForWriters(expected: number): void {
    const { writers } = this.#host;
    // Do not linger if a transaction is waiting for the lock.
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

  /** Returns the encoded write if it can be batched, and at least one queued write can be too. */
  #batchableWrite(pending: PendingWrite, session: SqlSession): PreparedWrite | undefined {
    if (this.#waiting.size === 0 || this.#isUnbatchable(pending) || !session.isFree)
      return undefined;
    const ownWrite = session.batchable(pending.write.steps);
    return ownWrite === undefined || this.#batchable(session).next().done === true
      ? undefined
      : ownWrite;
  }

  /** Yields the queued writes that can be batched. Rejects those that cannot be encoded. */
  *#batchable(session: SqlSession): Generator<readonly [PendingWrite, PreparedWrite]> {
    if (this.#deferredKeys.exist) return;
    let scanned = 0;
    for (const pending of this.#waiting) {
      scanned += 1;
      if (scanned > MAX_SCANNED) return;
      if (this.#isUnbatchable(pending)) continue;
      let write: PreparedWrite | undefined;
      try {
        write = session.batchable(pending.write.steps);
      } catch (error) {
        this.#dequeue(pending);
        pending.caller.failed(error);
      }
      if (write !== undefined) yield [pending, write];
    }
  }

  #isUnbatchable({ isUnbatchable, write }: PendingWrite): boolean {
    return isUnbatchable || write.steps.length > MAX_STEPS || this.#slow.has(write.statement);
  }

  #sendUnbatched(write: Write, session: SqlSession, receiver: Receiver<WriteResult>): void {
    const { statement, steps, deadline } = write;
    const timed = this.#slow.has(statement) ? this.#slow.timed(statement, receiver) : receiver;
    if (steps.length > 1 || needsSavepoint(steps))
      return void session.sequence(steps, deadline).then(timed.done, timed.failed);
    const [{ parameters }] = steps;
    const single: Receiver<ExecResult> = {
      done: (result) => timed.done([{ ...EMPTY_RESULT, ...result }]),
      failed: timed.failed,
    };
    if (!session.fastPath.tryExec(statement, parameters, deadline, single))
      session.exec(statement, parameters, deadline).then(single.done, single.failed);
  }

  /** @param receiver gets the result of `owner`, the write that holds the lock, after the other writes have theirs */
  async #runBatch(
    batch: Batch,
    owner: PendingWrite,
    ownWrite: PreparedWrite,
    session: SqlSession,
    receiver: Receiver<WriteResult>,
  ): Promise<void> {
    const { deadline } = owner.write;
    // The write lock's queue enforces the deadlines of the other writes.
    const cancel = (): void => void (owner.batch && this.#cancel(owner, owner.batch));
    const disarm = deadline.onOver(cancel);
    const fillBatch = (): void => {
      batch.add(owner, ownWrite);
      for (const [pending, write] of this.#batchable(session)) {
        if (batch.writes.length === MAX_WRITES || !batch.add(pending, write)) return;
      }
    };
    const outcome = await this.#commitBatch(batch, ownWrite, fillBatch, session, deadline);
    disarm();
    for (const [at, pending] of batch.entries.entries()) {
      if (pending !== owner) this.#deliverResult(pending, outcome, at);
    }
    const wasSent = batch.entries.length > 0;
    const wasCanceled = wasSent && owner.batch === undefined;
    owner.batch = undefined;
    if (wasCanceled) return receiver.failed(deadline.error(OPERATION));
    if ('outcomes' in outcome) return deliver(receiver, outcome.outcomes[0]);
    if (outcome.next !== 'unbatch' || !wasSent) return receiver.failed(outcome.error);
    owner.isUnbatchable = true;
    return this.#sendUnbatched(owner.write, session, receiver);
  }

  /**
   * @param fillBatch called just before the writes are sent. Until then, a queued write can be canceled without an
   * unknown outcome.
   */
  async #commitBatch(
    batch: Batch,
    ownWrite: PreparedWrite,
    fillBatch: () => void,
    session: SqlSession,
    beginDeadline: Deadline,
  ): Promise<BatchOutcome> {
    const { address, writes, entries, deadline } = batch;
    const { number, writes: first } = this.#markers.next();
    try {
      const build = (): BatchRequest => {
        fillBatch();
        const request = { first, writes, deadline, onExecuted: () => batch.executed() };
        if (writes.length === 1) return request;
        return {
          ...request,
          first: [...first, FIND_DEFERRED_KEY],
          verify: (outcomes) => this.#deferredKeys.rejectIfFound(outcomes.at(-1)),
        };
      };
      const { outcomes, commitError } = await session.runBatch(beginDeadline, build, ownWrite);
      for (const [at, { write }] of entries.entries()) {
        this.#slow.record(write.statement, outcomes[at]?.ms ?? 0);
      }
      if (commitError === undefined) return { outcomes };
      const isCommitted = await this.#host
        .onLeader(deadline, (other) => this.#markers.isCommitted(number, other, deadline))
        .catch(() => undefined);
      if (isCommitted === undefined) return { error: commitError, next: 'unknown' };
      if (isCommitted) {
        session.recordCommit();
        return { outcomes };
      }
      const error = new DqliteError('LEADERSHIP_LOST', { address }, { cause: commitError });
      return { error, next: 'retry' };
    } catch (error) {
      if (isDqliteError(error, 'OUTCOME_UNKNOWN')) return { error, next: 'unknown' };
      if (error instanceof DeferredKeyFound) return { error, next: 'retry' };
      // Do not retry a write that has aborted the transaction, because it would abort it again.
      const mayRetry = isRetryable(error) && error.code !== 'TRANSACTION_ENDED';
      return { error, next: mayRetry ? 'retry' : 'unbatch' };
    }
  }

  /** Delivers the result of a write other than the owner, or leaves the write in the queue for a retry. */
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

  /** Called when the write lock's queue rejects a write: it timed out, was aborted, or the client closed. */
  #onRejected(pending: PendingWrite, error: DqliteError): void {
    this.#waiting.delete(pending);
    if (pending.batch === undefined) return pending.caller.failed(error);
    if (isDqliteError(error, 'CLOSED')) {
      // A batch that was sent before the client closed is allowed to finish.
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

function deliver({ done, failed }: Receiver<WriteResult>, outcome: Outcome | undefined): void {
  if (outcome === undefined || outcome.error !== undefined) failed(outcome?.error);
  else done(outcome.results);
}
