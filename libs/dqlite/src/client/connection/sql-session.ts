/**
 * Runs statements on one connection with an open database, and follows the client's rules (dqlite-protocol.md,
 * "Rules").
 */
import { DqliteError, isDqliteError, toError } from '../../errors/index.js';
import type { SqlParameter } from '../../values.js';
import { Deadline } from '../deadline.js';
import { withWrittenNames } from '../../sql/quoted-names.js';
import { classify, type Statement } from '../../sql/statement.js';
import { BriefTransactions } from './brief-transaction.js';
import { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { CheckedStatements } from './checked-statements.js';
import type { QueryResult } from './exchanges.js';
import { FastPath } from './fast-path.js';
import { LastWrite } from './last-write.js';
import { streamResult } from './result-stream.js';
import { type Outcome, Pipeline } from './pipeline.js';
import { EMPTY_RESULT, needsSavepoint, type Sequence, type StepResult } from './sequence.js';
import { SequenceRunner } from './sequence-runner.js';
import { SessionLock } from './session-lock.js';
import { holdSchema } from './stable-schema.js';
import { type SchemaGeneration, StatementCache } from './statement-cache.js';
import { StatementFrames } from './statement-frames.js';
import {
  CLEAN_UP_MS,
  NO_RESULT,
  StatementRunner,
  type ExecResult,
  withOwnId,
} from './statement-runner.js';
import { TransactionState } from './transaction-state.js';
import { journalInMemory, sendBatch, type PreparedWrite } from './write-batch.js';
import { ENABLE_EXTENSIONS, mustQueue } from './write-queue.js';

/** The writes of one batch. */
export interface BatchRequest {
  /** Statements that run first and must succeed, or the transaction is rolled back. */
  readonly first: readonly PreparedWrite[];
  /** Called with the outcomes of `first`. If it throws, the transaction is rolled back. */
  readonly verify?: (first: readonly Outcome[]) => void;
  /** Encoded by {@link SqlSession.batchable} immediately before, because they refer to prepared statements by id. */
  readonly writes: readonly PreparedWrite[];
  /** Applies to all the writes and to COMMIT. */
  readonly deadline: Deadline;
  /** Called when the writes have finished or failed, before COMMIT is sent. */
  readonly onExecuted?: () => void;
}

/** The result of a batch. */
export interface BatchResult {
  /** One for each write, in order. */
  readonly outcomes: readonly Outcome[];
  /** Set if the response to COMMIT was lost, so that the batch may or may not have been committed. */
  readonly commitError?: DqliteError;
}

const LAST_CHANGE = classify('SELECT last_insert_rowid(), changes()');

export class SqlSession {
  readonly fastPath: FastPath;
  readonly server: Capabilities;
  readonly transaction = new TransactionState();
  readonly #channel: Channel;
  readonly #frames: StatementFrames;
  readonly #runner: StatementRunner;
  readonly #lock: SessionLock;
  readonly #brief: BriefTransactions;
  readonly #sequences: SequenceRunner;
  readonly #checked: CheckedStatements;
  /** Whether a write with a savepoint has begun a batch on this connection. From then on, such writes may join any batch. */
  #usesSavepoints = false;

  constructor(channel: Channel, schema: SchemaGeneration, preparedStatements: number) {
    this.#channel = channel;
    const transaction = this.transaction;
    const server = (this.server = new Capabilities(channel));
    const cache = new StatementCache(preparedStatements, schema);
    const frames = (this.#frames = new StatementFrames(channel, server, cache));
    const runner = (this.#runner = new StatementRunner(
      channel,
      server,
      frames,
      schema,
      transaction,
    ));
    const lock = (this.#lock = new SessionLock(channel, transaction));
    const brief = (this.#brief = new BriefTransactions(channel, runner, transaction));
    this.#checked = new CheckedStatements(runner, transaction, brief);
    this.#sequences = new SequenceRunner(channel, server, frames, runner, transaction, brief);
    this.fastPath = new FastPath(
      { channel, server, frames, transaction, runner, lock, brief },
      this,
    );
  }

  get address(): string {
    return this.#channel.address;
  }

  /** Whether no statement is running or waiting. */
  get isIdle(): boolean {
    return this.#lock.isFree;
  }

  /** Whether settings or temporary tables were left on the connection. */
  get isTainted(): boolean {
    return this.#runner.isTainted;
  }

  /** Identifies the read transaction or the query that holds a snapshot now; undefined when there is none. */
  get snapshot(): unknown {
    if (this.transaction.hasWritten) return undefined;
    if (this.transaction.status === 'open') return this.transaction.current;
    const { outstanding } = this.#channel;
    return outstanding?.effect === 'none' ? outstanding : undefined;
  }

  get lockedAt(): number {
    return this.#runner.lockedAt;
  }

  get writeLock(): 'held' | 'waiting' | undefined {
    if (this.transaction.status === 'open') return this.transaction.isWriter ? 'held' : undefined;
    const { outstanding } = this.#channel;
    if (outstanding?.effect === 'durable') return 'held';
    return outstanding !== undefined && this.transaction.isWriter ? 'waiting' : undefined;
  }

  /** Makes a fresh connection safe to use (dqlite-protocol.md, rule 3). */
  async warmUp(deadline: Deadline): Promise<void> {
    // Grows the server's write buffer once, so that wide rows cannot overflow it later.
    await this.query(classify('SELECT zeroblob(65536)'), [], deadline);
    // Disable spilling, because large transactions fail when pages spill into the log.
    await this.#runner.command(classify('PRAGMA cache_spill=0'), [], deadline);
    // Do not overwrite the pages that a delete frees, because the Raft log would have to hold all of them.
    await this.query(classify('PRAGMA secure_delete=FAST'), [], deadline);
    this.#runner.isTainted = false;
  }

  /** Finds out whether the server is the pinned engine, which alone has the extensions. */
  async enableExtensions(deadline: Deadline, maxRetainedPages?: number): Promise<void> {
    const [row] = (await this.query(ENABLE_EXTENSIONS, [], deadline)).rows;
    // Version 1 ignores the flags of a request chain, and would run the statements that a failure must skip.
    if (Number(row?.[0]) === 1)
      throw new DqliteError('LEADER_TOO_OLD', { address: this.#channel.address });
    this.server.isPinned = row !== undefined;
    if (this.server.isPinned && maxRetainedPages !== undefined) {
      const pragma = classify(`PRAGMA microcluster_max_retained_pages=${maxRetainedPages}`);
      await this.#runner.command(pragma, [], deadline);
      this.#runner.isTainted = false;
    }
  }

  exec(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
  ): Promise<ExecResult> {
    return this.#lock.run(deadline, async () => {
      this.#check(statement, parameters);
      const result = await this.#checked.run(statement, deadline, (sent) =>
        this.#execNow(sent, parameters, deadline),
      );
      this.#checked.lastWrite.record(statement, result);
      return result;
    });
  }

  async #execNow(...call: Parameters<StatementRunner['command']>): Promise<ExecResult> {
    const [statement, , deadline] = call;
    if (!statement.useQuery) return this.#command(...call);
    if (!statement.returning) {
      await this.#querySafely(...call);
      return NO_RESULT;
    }
    return this.#inTransactionIfNeeded(statement, deadline, async () => {
      await this.#runner.rows(...call);
      const [id, count] = (await this.#runner.rows(LAST_CHANGE, [], deadline)).rows[0] ?? [];
      const lastInsertId = typeof id === 'number' || typeof id === 'bigint' ? id : 0;
      return withOwnId(statement, { lastInsertId, rowsAffected: Number(count ?? 0) }, false);
    });
  }

  query(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
  ): Promise<QueryResult> {
    if (!statement.useQuery)
      return this.exec(statement, parameters, deadline).then(() => ({ columns: [], rows: [] }));
    return this.#lock.run(deadline, async () => {
      this.#check(statement, parameters);
      const result = await this.#checked.run(statement, deadline, (sent) =>
        this.#querySafely(sent, parameters, deadline),
      );
      const rowsAffected = result.rows.length;
      this.#checked.lastWrite.record(statement, { lastInsertId: 0, rowsAffected });
      return result;
    });
  }

  /** Call it when a lease takes the connection, because the earlier writes were those of other callers. */
  forgetLastWrite(): void {
    this.#checked.lastWrite = new LastWrite();
  }

  /**
   * Sends the steps at once. Writes run in a brief transaction (`brief-transaction.ts`) unless a
   * transaction is already open.
   */
  sequence(steps: Sequence, deadline: Deadline): Promise<StepResult[]> {
    return this.#lock.run(deadline, async () => {
      this.#requireUsable(steps[0].statement);
      const { lastWrite } = this.#checked;
      lastWrite.checkSequence(steps, this.transaction.status === 'open');
      const results = await this.#sequences.run(steps, deadline);
      for (const [at, { statement }] of steps.entries())
        lastWrite.record(statement, results[at] ?? EMPTY_RESULT);
      return results;
    });
  }

  /** Whether the connection is idle and has no open transaction. */
  get isFree(): boolean {
    return this.#lock.isFree && this.transaction.status === 'none';
  }

  /**
   * Encodes a write for a batch. Returns undefined if it must run separately, as must a single write that this
   * connection has not prepared yet.
   *
   * @throws DqliteError INVALID_PARAMETER
   */
  batchable(steps: Sequence): PreparedWrite | undefined {
    const isEligible = needsSavepoint(steps)
      ? this.#usesSavepoints
      : steps.every(({ statement }) => this.#frames.isPrepared(statement));
    return isEligible ? this.#sequences.tryEncode(steps) : undefined;
  }

  /** Like {@link batchable}, but for any write. Executes nothing. */
  encodeForBatch(steps: Sequence, deadline: Deadline): Promise<PreparedWrite> {
    this.#usesSavepoints ||= needsSavepoint(steps);
    return this.#lock.run(deadline, () => this.#sequences.prepare(steps, deadline));
  }

  /**
   * Runs a batch of writes in one transaction, and returns an outcome for each.
   *
   * @param deadline applies to BEGIN
   * @param buildBatch called when the transaction is open; the writes that it returns are sent immediately
   * @param unchecked the write that comes from {@link encodeForBatch}
   * @throws DqliteError if no write had an effect; OUTCOME_UNKNOWN if one may have autocommitted
   */
  async runBatch(
    deadline: Deadline,
    buildBatch: () => BatchRequest,
    unchecked: PreparedWrite = [],
  ): Promise<BatchResult> {
    const outcomes: Outcome[] = [];
    let batch: BatchRequest | undefined;
    const restore = this.#usesSavepoints ? journalInMemory(this.#channel) : undefined;
    try {
      await this.#lock.run(deadline, () =>
        this.#brief.run(
          deadline,
          async () => {
            restore?.();
            await this.#sequences.requireReturning(unchecked, deadline);
            batch = buildBatch();
            outcomes.push(...(await this.#sendBatch(batch).finally(batch.onExecuted)));
          },
          () => batch?.deadline ?? deadline,
        ),
      );
      return { outcomes };
    } catch (error) {
      // BEGIN may have failed.
      restore?.();
      const isCommitting = outcomes.length > 0;
      if (!isCommitting || !isDqliteError(error) || error.outcome !== 'unknown') throw error;
      return { outcomes, commitError: error };
    }
  }

  /** Records that the last batch was committed, although its response was lost. */
  recordCommit(): void {
    this.#channel.recordCommit();
  }

  async #sendBatch({ first, verify, writes, deadline }: BatchRequest): Promise<readonly Outcome[]> {
    const all = [...first, ...writes];
    for (const { statement } of all.flat()) this.transaction.sending(statement);
    const outcomes = await sendBatch(new Pipeline(this.#channel, this.server), all, deadline);
    for (const { error } of outcomes.slice(0, first.length)) {
      if (error !== undefined) throw error;
    }
    verify?.(outcomes.slice(0, first.length));
    return outcomes.slice(first.length);
  }

  /**
   * Yields the result as it arrives. Stopping early closes the connection. If a transaction is open, the remaining rows
   * are read and discarded instead.
   *
   * @param deadline applies to each wait for rows, not to the whole stream
   */
  async *stream(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
  ): AsyncGenerator<QueryResult, void, undefined> {
    if (!statement.useQuery || statement.writes) {
      yield await this.query(statement, parameters, deadline);
      return;
    }
    await this.#lock.acquire(deadline);
    let holdsLock = true;
    const releaseSchema = holdSchema(this.#channel, this.server, this.transaction, statement);
    const release = async (): Promise<void> => {
      if (releaseSchema) await releaseSchema();
      if (holdsLock) this.#lock.release();
      holdsLock = false;
    };
    try {
      this.#check(statement, parameters);
      const effect = this.transaction.effectOf(statement);
      const frame = await this.#frames.build('query', statement, parameters, effect, deadline);
      const parts = streamResult({
        channel: this.#channel,
        frame,
        effect,
        deadline,
        hasWaiters: () => this.#lock.hasWaiters,
        // Release the connection early, because the consumer's loop may need the connection for other statements.
        onArrived: () => void release(),
        keepConnection: () => this.transaction.status === 'open',
      });
      for await (const part of parts) yield withWrittenNames(statement, part);
    } catch (error) {
      await this.#runner.failed(statement, error);
      throw error;
    } finally {
      await release();
    }
  }

  /** Throws if the statement must not be sent now. */
  #check(statement: Statement, parameters: readonly SqlParameter[]): void {
    this.#requireUsable(statement);
    this.#checked.lastWrite.check(statement, this.transaction.status === 'open');
    this.#frames.check(statement, parameters);
  }

  #requireUsable({ kind }: Statement): void {
    if (this.transaction.status === 'ended' && kind !== 'rollback') {
      throw new DqliteError('TRANSACTION_ENDED', { address: this.#channel.address });
    }
  }

  /** Runs a statement without rows. If it finds the write lock taken, it waits for the lock in a brief transaction. */
  async #command(...call: Parameters<StatementRunner['command']>): Promise<ExecResult> {
    const [statement] = call;
    try {
      return await this.#runner.command(...call);
    } catch (error) {
      if (this.transaction.status !== 'none' || !mustQueue(this.server, statement, error))
        throw error;
      return this.#brief.runStatement(...call);
    }
  }

  /** Runs a query, in a brief transaction if it also writes. */
  #querySafely(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
  ): Promise<QueryResult> {
    const releaseSchema = holdSchema(this.#channel, this.server, this.transaction, statement);
    if (releaseSchema)
      return this.#runner.rows(statement, parameters, deadline).finally(releaseSchema);
    if (!statement.needsTransaction) return this.#runner.rows(statement, parameters, deadline);
    return this.#inTransactionIfNeeded(statement, deadline, () =>
      this.#runner.rows(statement, parameters, deadline),
    );
  }

  /** Outside a transaction, a write that returns rows would not be replicated, and would crash the server (rule 4). */
  async #inTransactionIfNeeded<T>(
    statement: Statement,
    deadline: Deadline,
    run: () => Promise<T>,
  ): Promise<T> {
    if (!statement.needsTransaction || this.transaction.status === 'open') return run();
    return this.#brief.run(deadline, run);
  }

  /**
   * Ends the caller's use of the connection. Waiting statements are rejected, and an open transaction is rolled back
   * after the running statement. If that fails, the connection is closed. Never throws.
   */
  async release(): Promise<void> {
    this.#lock.invalidateWaiters();
    if (this.transaction.status === 'none') return;
    const deadline = new Deadline({ deadlineMs: CLEAN_UP_MS });
    try {
      await this.#lock.run(deadline, () => this.#brief.rollBackQuietly(deadline));
    } catch (error) {
      this.#channel.destroy(toError(error));
    }
  }
}
