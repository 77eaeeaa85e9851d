/**
 * Implements `DqliteDataSource.batch()`. Each query builder runs until it sends its statement, and continues when the
 * batch has its results.
 */
import { InstanceChecker, QueryFailedError, type QueryResult, TypeORMError } from 'typeorm';
import { atStatement } from '../client/connection/sequence.js';
import { databaseErrorOf, isDqliteError } from '../errors/index.js';
import { type BatchInput, parseBatch } from './batch-input.js';
import { executeThrough, isBuilder } from './compat/batched-builder.js';
import { type QueryEnding, startQuery, toQueryFailedError } from './compat/query-events.js';
import type { BatchedQuery, PooledQueryRunner } from './pooled-query-runner.js';
import type { BuiltQuery, FollowedResult } from './read-back.js';

/** Runs a query that a builder needs before it can build its statement. */
type LookUp = (query: BuiltQuery) => Promise<QueryResult>;

/** @returns the result of each statement */
export async function runBatch(runner: PooledQueryRunner, statements: unknown): Promise<unknown[]> {
  const inputs = parseBatch(statements, runner);
  if (inputs.length === 0) return [];
  void runner.driver.engine;
  const lookUp = sharedLookUp(runner);
  const pending = inputs.map((input) => new PendingStatement(input));
  // All builders start before the first await, because the caller may change them afterwards.
  const started = await Promise.allSettled(pending.map((it) => it.start(runner, lookUp)));
  for (const [index, outcome] of started.entries()) {
    if (outcome.status === 'rejected') throw withIndex(outcome.reason, index);
  }
  const results = await sendWithFallbacks(runner, pending);
  const values: unknown[] = [];
  for (const [index, result] of results.entries())
    values.push(await pending[index]?.finish(result));
  return values;
}

/** A statement that waits for its result. */
class PendingStatement implements BatchedQuery {
  queries: readonly BuiltQuery[] = [];
  readonly expectAffected: number | undefined;
  readonly #source: BatchInput['source'];
  #execution: Promise<unknown> | undefined;
  #reply: { resolve(result: FollowedResult): void; reject(error: unknown): void } | undefined;
  /** Set while the batch waits for the builder's statement. */
  #onBuilt: (() => void) | undefined;

  constructor({ source, expectAffected }: BatchInput) {
    this.#source = source;
    this.expectAffected = expectAffected;
  }

  /** Resolves when {@link queries} is complete. */
  async start(runner: PooledQueryRunner, lookUp: LookUp): Promise<void> {
    const source = this.#source;
    if (!isBuilder(source)) {
      this.queries = [source];
      return;
    }
    await this.#untilBuilt(() => {
      this.#execution = executeThrough(source, runner, (query, following = []) => {
        if (this.#onBuilt === undefined) return runner.query(...query, true);
        // An INSERT of several rows first reads the table's definition.
        if (InstanceChecker.isInsertQueryBuilder(source) && /^\s*SELECT\b/.test(query[0]))
          return lookUp(query);
        this.queries = [query, ...following];
        this.#onBuilt();
        this.#onBuilt = undefined;
        return new Promise((resolve, reject) => {
          this.#reply = { resolve, reject };
        });
      });
    });
  }

  /** Passes the error to the builder. Resolves only if the builder has another statement to try. */
  async fail(error: unknown): Promise<void> {
    if (this.#reply === undefined) throw error;
    await this.#untilBuilt(() => this.#reply?.reject(error));
  }

  /** @returns the caller's result */
  finish(result: FollowedResult): unknown {
    this.#reply?.resolve(result);
    return this.#execution ?? result;
  }

  #untilBuilt(resume: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#onBuilt = resolve;
      resume();
      this.#execution?.then(() => resolve(), reject);
    });
  }
}

/** An INSERT builder falls back to another statement if the leader lacks RETURNING. */
async function sendWithFallbacks(
  runner: PooledQueryRunner,
  pending: readonly PendingStatement[],
): Promise<FollowedResult[]> {
  for (;;) {
    try {
      return await sendWithEvents(runner, pending);
    } catch (error) {
      const cause = databaseErrorOf(error);
      const refused = cause?.code === 'STATEMENT_REFUSED' && pending[cause.statementIndex ?? -1];
      if (!refused) throw error;
      await refused.fail(error);
    }
  }
}

/** Logs each statement and notifies the subscribers, as for a single statement. */
async function sendWithEvents(
  runner: PooledQueryRunner,
  batch: readonly BatchedQuery[],
): Promise<FollowedResult[]> {
  const endings: (QueryEnding | undefined)[] = [];
  for (const { queries } of batch) {
    const [first, ...following] = queries;
    endings.push(first && (await startQuery(runner, ...first)));
    for (const query of following) runner.dataSource.logger.logQuery(...query, runner);
  }
  let results: FollowedResult[];
  try {
    results = await runner.queryBatch(batch);
  } catch (thrown) {
    const failure = toBatchError(runner, batch, thrown);
    const cause = failure instanceof QueryFailedError ? failure.driverError : failure;
    for (const end of endings) await end?.(undefined, cause);
    throw failure;
  }
  for (const [index, end] of endings.entries()) await end?.(results[index]);
  return results;
}

/** An error that belongs to no statement, such as a timeout or a deferred constraint, is reported for COMMIT. */
function toBatchError(
  runner: PooledQueryRunner,
  batch: readonly BatchedQuery[],
  thrown: unknown,
): Error {
  if (isDqliteError(thrown, 'UNEXPECTED_ROW_COUNT', 'MISUSE')) return thrown;
  const index = isDqliteError(thrown) ? thrown.statementIndex : undefined;
  const [sql, parameters] = batch[index ?? -1]?.queries[0] ?? ['COMMIT', []];
  const error = toQueryFailedError(runner, sql, parameters, thrown);
  return index === undefined ? error : withIndex(error, index);
}

/** Names the statement in a database error. The errors of subscribers and transformers keep their messages. */
function withIndex<E>(error: E, index: number): E {
  if (!(error instanceof TypeORMError) && !isDqliteError(error)) return error;
  if (error instanceof QueryFailedError) atStatement(error.driverError, index);
  const message = `${error.message} (statement at index ${index} of the batch)`;
  const stack = error.stack?.replace(error.message, () => message);
  return Object.assign(error, { message, stack, statementIndex: index });
}

function sharedLookUp(runner: PooledQueryRunner): LookUp {
  const results = new Map<string, Promise<QueryResult>>();
  return (query) => {
    const key = JSON.stringify(query);
    const result = results.get(key) ?? runner.query(...query, true);
    results.set(key, result);
    return result;
  };
}
