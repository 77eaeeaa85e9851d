/**
 * The connection of one attempt of an optimistic transaction. To the query runner, it is an open write transaction.
 *
 * It starts without the write lock, runs each read on the pool, and records the result. It ends in one of three ways:
 *
 * - One batch repeats the reads and writes, atomically.
 * - Without writes, one batch repeats the reads on one snapshot.
 * - Any other statement begins a real transaction, which repeats the reads and then runs all further statements.
 *
 * Invariant: no write takes effect unless every recorded read has the same result under the same write lock.
 */
import { SLOW_MS } from '../../../client/batching/slow-statements.js';
import { Deadline } from '../../../client/deadline.js';
import type { SqlBatchStatement, SqlStatement } from '../../../client/index.js';
import type { QueryOrigins } from '../../../sql/rewrites/query-channel.js';
import { classify } from '../../../sql/statement.js';
import type {
  SqlBatchOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlExecutor,
  SqlResult,
  SqlRow,
  TransactionMode,
} from '../../../engine/engine.js';
import { databaseErrorOf, DqliteError, isDqliteError, toError } from '../../../errors/index.js';
import { performance } from '../../../timers.js';
import { copyParameter, type SqlParameter } from '../../../values.js';
import { transactionEnded } from '../transaction-level.js';
import type { ContendedReads } from './contended-reads.js';

/** Above these limits the attempt takes the lock, because all writes of a group commit would wait for its reads. */
const MAX_READS = 100;
const MAX_BYTES = 64 * 1024;

export class OptimisticConnection implements SqlConnection {
  inTransaction = false;
  /** The read whose result has changed. The attempt can then only be rolled back. */
  conflict: SqlStatement | undefined;
  /** Whether the last batch has committed, before the query runner's COMMIT. */
  isCommitted = false;
  /** Set if nothing can follow the next batch, so that it may commit. */
  commitsNextBatch = false;
  /** Set while the transaction waits for reads that the callback has not awaited. Only a direct write can use those. */
  isAfterCallback = false;
  /** Set once the attempt has asked for the lock. It stays rejected after a failure, so no later statement runs. */
  locking: Promise<SqlConnection> | undefined;
  /** Called with the error of {@link locking}, before any statement rejects with it. */
  onLockFailed: ((error: Error) => void) | undefined;
  /** The options of BEGIN with their remaining time. They limit the wait for the lock, as in `transaction()`. */
  #options: () => SqlCallOptions = () => ({});
  readonly #reads: SqlBatchStatement[] = [];
  readonly #unawaitedReads: SqlBatchStatement[] = [];
  /** The error of a read can depend on the data too, and the callback may catch it. */
  readonly #failedReads: SqlStatement[] = [];
  /** Those of the recorded reads, if the diagnostics channel has a subscriber. */
  readonly #origins: QueryOrigins = [];
  readonly #running = new Set<Promise<unknown>>();
  #bytes = 0;
  #isChecked = false;
  #acceptsStatements = true;

  /** @param needsLock whether the next statement takes the lock. If it is set from the start, BEGIN does. */
  constructor(
    private readonly engine: SqlEngine,
    private readonly contended: ContendedReads,
    private needsLock: boolean,
  ) {}

  async begin(_mode: TransactionMode, options: SqlCallOptions = {}): Promise<void> {
    new Deadline(options).check('A transaction');
    this.#options = countdown(options);
    if (this.needsLock) await this.#lock();
    this.inTransaction = true;
  }

  async run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options: SqlCallOptions = {},
  ): Promise<SqlResult> {
    if (!this.#acceptsStatements) throw transactionEnded();
    const read = classify(sql).kind === 'read' && { sql, parameters };
    if (read && !this.needsLock && !this.contended.has(read)) return this.#record(read, options);
    const connection = await this.#lock();
    const result = await connection.run(sql, parameters, this.#withinDeadline(options));
    if (read) this.contended.observe(read, result.rows);
    return result;
  }

  async batch(
    statements: readonly SqlBatchStatement[],
    options: SqlBatchOptions = {},
  ): Promise<readonly SqlResult[]> {
    if (!this.#acceptsStatements) throw transactionEnded();
    // If the added statements run one by one, more can follow a write that is read back.
    const isLast = this.commitsNextBatch && options.asOneWrite !== true;
    if (isLast && !this.needsLock && this.#failedReads.length === 0)
      return this.#commitBatch(statements, options);
    return (await this.#lock()).batch(statements, this.#withinDeadline(options));
  }

  /** A stream takes the lock, because its rows may not fit in memory. */
  async *stream(
    sql: string,
    parameters?: readonly SqlParameter[],
    options: SqlCallOptions = {},
  ): AsyncGenerator<SqlRow, void, undefined> {
    if (!this.#acceptsStatements) throw transactionEnded();
    yield* (await this.#lock()).stream(sql, parameters, options);
  }

  async commit(options: SqlCallOptions = {}): Promise<void> {
    this.#acceptsStatements = false;
    if (this.locking || this.#failedReads.length > 0) await (await this.#lock()).commit(options);
    else await this.checkReads(options);
    this.inTransaction = false;
  }

  async rollback(options?: SqlCallOptions): Promise<void> {
    await (await this.#end())?.rollback(options);
  }

  async release(error?: Error): Promise<void> {
    await (await this.#end())?.release(error);
  }

  /** Makes the attempt an ordinary transaction, unless it is ending. */
  takeLock(): Promise<unknown> | undefined {
    return this.#acceptsStatements ? this.#lock() : undefined;
  }

  /** Repeats the reads on one snapshot, unless they have been checked. Rejects after setting {@link conflict}. */
  async checkReads(options: SqlCallOptions): Promise<void> {
    if (this.#isChecked) return;
    const limits = this.#withLimitsOf(options);
    for (const read of this.#failedReads) await this.#checkFailure(this.engine, read, limits);
    await this.#check(this.engine, this.#reads, limits);
  }

  async #record({ sql, parameters }: SqlStatement, options: SqlCallOptions): Promise<SqlResult> {
    const read = { sql, parameters: parameters.map(this.#keep) };
    const startedAt = performance.now();
    // The check has the consistency level of the transaction, so this read need not be linearizable.
    const running = this.engine.run(sql, read.parameters, { ...options, consistency: 'leader' });
    this.#running.add(running);
    try {
      const result = await running;
      const expectRows = result.rows.map((row) => row.map(this.#keep));
      const reads = this.isAfterCallback ? this.#unawaitedReads : this.#reads;
      reads.push({ ...read, expectRows });
      this.#origins.push(...(options.origins ?? []));
      const isSlow = performance.now() - startedAt >= SLOW_MS;
      this.needsLock ||= isSlow || reads.length > MAX_READS || this.#bytes > MAX_BYTES;
      return result;
    } catch (error) {
      if (isDqliteError(error, 'SQL')) this.#failedReads.push(read);
      throw error;
    } finally {
      this.#running.delete(running);
    }
  }

  /** Counts the size of a value. Copies it, because the callback may change it in place. */
  readonly #keep = <T>(value: T): T => {
    this.#bytes += value instanceof Uint8Array || typeof value === 'string' ? value.length : 8;
    return copyParameter(value);
  };

  async #commitBatch(
    statements: readonly SqlBatchStatement[],
    options: SqlCallOptions,
  ): Promise<readonly SqlResult[]> {
    this.#acceptsStatements = false;
    try {
      const results = await this.#check(this.engine, this.#reads, options, statements);
      this.isCommitted = true;
      return results.slice(this.#reads.length);
    } catch (error) {
      // Do not check again after an unknown outcome, because that check could see the batch's own writes.
      this.#isChecked = databaseErrorOf(error)?.outcome !== 'not-executed';
      // An INSERT builder tries another statement if the leader lacks RETURNING.
      this.#acceptsStatements = true;
      throw error;
    }
  }

  #lock(): Promise<SqlConnection> {
    this.needsLock = true;
    return (this.locking ??= this.#beginAndCheck(this.#options).catch((error: unknown) => {
      this.onLockFailed?.(toError(error));
      throw error;
    }));
  }

  async #beginAndCheck(remaining: () => SqlCallOptions): Promise<SqlConnection> {
    await Promise.allSettled(this.#running);
    const connection = await this.engine.acquire({ ...remaining(), write: true });
    try {
      await connection.begin('immediate', remaining());
      await this.#check(connection, [...this.#reads, ...this.#unawaitedReads], remaining());
      for (const read of this.#failedReads) await this.#checkFailure(connection, read, remaining());
      return connection;
    } catch (error) {
      await connection.release();
      throw this.conflict ? conflictError() : error;
    }
  }

  async #checkFailure(on: SqlExecutor, read: SqlStatement, options: SqlCallOptions): Promise<void> {
    try {
      await on.run(read.sql, read.parameters, options);
    } catch (error) {
      if (isDqliteError(error, 'SQL')) return;
      throw error;
    }
    this.conflict = read;
    throw conflictError();
  }

  /** Runs `reads`, and then `statements`, which have no effect if a result has changed. */
  async #check(
    executor: SqlExecutor,
    reads: readonly SqlBatchStatement[],
    options: SqlCallOptions,
    statements: readonly SqlBatchStatement[] = [],
  ): Promise<readonly SqlResult[]> {
    const batch = [...reads, ...statements];
    const origins = [...this.#origins, ...(options.origins ?? [])];
    const all = { ...options, asStored: true, ...(origins.length > 0 && { origins }) };
    try {
      const results = batch.length === 0 ? [] : await executor.batch(batch, all);
      this.#isChecked = true;
      return results;
    } catch (error) {
      // A read that now fails, as after a migration, has changed too.
      const index = databaseErrorOf(error)?.statementIndex ?? 0;
      if (index < 0) this.conflict = reads.at(index);
      throw error;
    }
  }

  /** The options of BEGIN, with the signal and the deadline of a later call. */
  #withLimitsOf({ signal, deadlineMs }: SqlCallOptions): SqlCallOptions {
    return {
      ...this.#options(),
      ...(signal && { signal }),
      ...(deadlineMs !== undefined && { deadlineMs }),
    };
  }

  /** The options of a statement that has waited for the lock. */
  #withinDeadline<Options extends SqlCallOptions>(options: Options): Options {
    const { deadlineMs = Infinity } = this.#options();
    return deadlineMs < (options.deadlineMs ?? 0) ? { ...options, deadlineMs } : options;
  }

  async #end(): Promise<SqlConnection | undefined> {
    this.#acceptsStatements = false;
    this.inTransaction = false;
    return this.locking?.catch(() => undefined);
  }
}

/** @returns a function that gives `options` with the remainder of their deadline */
function countdown(options: SqlCallOptions): () => SqlCallOptions {
  if (options.deadlineMs === undefined) return () => options;
  const endsAt = performance.now() + options.deadlineMs;
  return () => ({ ...options, deadlineMs: Math.max(0, endsAt - performance.now()) });
}

function conflictError(): DqliteError {
  const reason = 'data that the optimistic transaction has read has changed, so it starts again';
  return new DqliteError('STATEMENT_REFUSED', { statement: 'The statement', reason });
}
