/**
 * The statements of `writes.add()`. They are sent before the next direct write of their transaction, or before its
 * commit. That rule is the same with and without the lock, so a callback behaves the same in every attempt.
 */
import type { AsyncResource } from 'node:async_hooks';
import { Deadline } from '../../../client/deadline.js';
import { DqliteError } from '../../../errors/index.js';
import { hasListeners, runEach } from '../../writes/batch.js';
import { type BatchInput, parseInput, withRows } from '../../writes/batch-input.js';
import { outsidePersisting } from '../../compat/hydrated-values.js';
import type { PendingRows } from '../../compat/saved-rows.js';
import { runPipelined } from '../../writes/pipelined-batch.js';
import type { PooledQueryRunner } from '../../pooled-query-runner.js';
import { currentOptions } from '../../query-options.js';
import type { TransactionLevel, WriteQueue } from '../transaction-level.js';
import { transactionScopes } from '../transaction-scope.js';
import { expectRejections } from './expected-rejections.js';
import type { OptimisticConnection } from './optimistic-connection.js';

export class QueuedWrites implements WriteQueue {
  readonly pendingRows: PendingRows = new Map();
  #inputs: BatchInput[] = [];
  #sent = 0;
  #isClosed = false;
  /** Set until the statements that have been taken from the queue have run. It stays rejected after a failure. */
  #sending: Promise<unknown> | undefined;

  /**
   * @param connection undefined inside another transaction
   * @param caller the context of the transaction's caller. The statements run in it, so that the options of a direct write
   * do not apply to them, and so that they do not count as writes that the callback has not awaited.
   */
  constructor(
    private readonly runner: PooledQueryRunner,
    private readonly level: TransactionLevel,
    private readonly connection: OptimisticConnection | undefined,
    private readonly caller: AsyncResource,
  ) {}

  add(statements: readonly unknown[]): void {
    if (this.#isClosed) throw misuse('the callback has ended; await the code that calls it');
    // A rollback of the nested transaction would undo the statement only if a direct write had sent it.
    if (this.runner.currentLevel() !== this.level)
      throw misuse('a nested transaction is open here; write directly, or add the statement later');
    const first = this.#sent + this.#inputs.length;
    const parse = (statement: unknown, at: number): BatchInput =>
      parseInput(statement, first + at, this.runner.driver, this.level);
    for (const input of statements.map(parse))
      this.#inputs.push(withRows(input, this.pendingRows, true));
  }

  /** Call it at the end of the callback. @throws the error of a statement, even if the callback has caught it */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.connection) this.connection.isAfterCallback = true;
    await this.#sending;
  }

  send(isLast = false): Promise<unknown> | undefined {
    if (this.#inputs.length === 0) return this.#sending;
    const inputs = this.#inputs.splice(0);
    const running = this.caller.runInAsyncScope(() => this.#run(inputs, this.#sent, isLast));
    const sending = Promise.all([this.#sending, running]);
    const forget = (): void => {
      if (this.#sending === sending) this.#sending = undefined;
    };
    sending.then(forget, () => undefined);
    this.#sending = sending;
    this.#sent += inputs.length;
    return this.#sending;
  }

  /** Runs them in a child level, so that later statements wait. It needs no savepoint, because a failure fails its parent. */
  async #run(inputs: readonly BatchInput[], firstIndex: number, isLast: boolean): Promise<void> {
    const { runner, level, connection } = this;
    const createDeadline = (): Deadline =>
      new Deadline(currentOptions(), runner.driver.engine.deadlineMs);
    const work = async (): Promise<void> => {
      const isPipelined = connection !== undefined && !hasListeners(runner, inputs);
      if (connection && isLast)
        Object.assign(connection, { isAfterCallback: false, commitsNextBatch: isPipelined });
      if (!isPipelined || !(await runPipelined(runner, inputs, false)))
        await runEach(runner, inputs);
    };
    try {
      const owner = { runner, isExplicit: false, capturesRunner: false };
      const child = await level.nest(createDeadline, owner);
      await outsidePersisting(() => transactionScopes.run({ runner, level: child }, work));
      await child.finish(createDeadline);
      await child.commit(createDeadline, () => Promise.resolve());
    } catch (cause) {
      const reason = 'a statement of writes.add() has failed, so the transaction is rolled back';
      const details = { statement: 'The statement', reason };
      const refusal = new DqliteError('STATEMENT_REFUSED', details, { cause });
      expectRejections(refusal);
      level.fail(refusal);
      throw shiftIndex(cause, firstIndex);
    }
  }
}

/** Makes the index in an error count all added statements, including those that were sent earlier. */
function shiftIndex(error: unknown, by: number): unknown {
  if (by === 0 || !(error instanceof Error)) return error;
  shiftIndex(Reflect.get(error, 'driverError'), by);
  const index: unknown = Reflect.get(error, 'statementIndex');
  if (typeof index !== 'number') return error;
  const shift = (text = ''): string => text.replace(`index ${index} `, `index ${index + by} `);
  const { message, stack } = error;
  const shifted = { statementIndex: index + by, message: shift(message), stack: shift(stack) };
  return Object.assign(error, shifted);
}

function misuse(reason: string): DqliteError {
  return new DqliteError('MISUSE', { what: 'writes.add()', reason });
}
