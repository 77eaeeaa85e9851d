/**
 * Sends the statements of a batch at once. Each query builder runs until it sends its statement, and continues when the
 * batch has its results.
 */
import { InstanceChecker, type QueryResult } from 'typeorm';
import {
  databaseErrorOf,
  DqliteError,
  errorAfterCommit,
  isDqliteError,
} from '../../errors/index.js';
import { type BatchInput, withIndex } from './batch-input.js';
import { copyOf, executeThrough, isBuilder } from '../compat/batched-builder.js';
import { convertRows } from '../compat/display-sql.js';
import { type Dependency, GeneratedValues } from '../compat/generated-values.js';
import { type QueryEnding, startQuery, toQueryFailedError } from '../compat/query-events.js';
import type { BatchedQuery, PooledQueryRunner } from '../pooled-query-runner.js';
import { isForeignKeyError } from './insert-and-read.js';
import type { BuiltQuery, FollowedResult } from './read-back.js';

/** Runs a query that a builder needs before it can build its statement. */
type LookUp = (query: BuiltQuery) => Promise<QueryResult>;

/**
 * @param undoesFailure false if the caller rolls back the enclosing transaction after an error
 * @returns the result of each statement, or undefined if nothing was sent, because a statement uses a value that an
 * earlier one may replace
 */
export async function runPipelined(
  runner: PooledQueryRunner,
  inputs: readonly BatchInput[],
  undoesFailure = true,
): Promise<unknown[] | undefined> {
  for (const { rows } of inputs) rows?.restore();
  const pending = inputs.map((input) => new PendingStatement(input));
  if (!(await buildAll(runner, pending))) return undefined;
  const writes = inputs.some((it) => it.writes);
  const run = async (isCommitted: boolean): Promise<unknown[]> => {
    const results = await sendWithFallbacks(runner, pending);
    const values: unknown[] = [];
    try {
      for (const [index, result] of results.entries()) {
        const value = await pending[index]?.finish(result);
        inputs[index]?.rows?.complete();
        values.push(value);
      }
    } catch (error) {
      const indexed = withIndex(error, values.length);
      throw isCommitted ? errorAfterCommit('The batch', indexed) : indexed;
    }
    return values;
  };
  if (!runner.isTransactionActive) return run(writes);
  // Add a savepoint, because the engine's own has ended by the time that a builder fails to build its entities.
  const needsSavepoint = undoesFailure && writes && inputs.some(({ source }) => isBuilder(source));
  if (!needsSavepoint) return run(false);
  return runner.transaction(() => run(false), { isolation: undefined, isDedicated: true });
}

/**
 * @returns false if a statement uses a value that an earlier one may replace
 * @throws DqliteError `STATEMENT_REFUSED` if it uses one that does not exist yet
 */
async function buildAll(
  runner: PooledQueryRunner,
  pending: readonly PendingStatement[],
): Promise<boolean> {
  const lookedUp = new Map<string, Promise<QueryResult>>();
  const lookUp: LookUp = (query) =>
    lookedUp.getOrInsertComputed(JSON.stringify(query), () => runner.query(...query, true));
  const generated = new GeneratedValues();
  const last = pending.findLastIndex(({ source }) => isBuilder(source));
  const started: Promise<void>[] = [];
  const dependencies: (readonly Dependency[])[] = [];
  let outcomes: PromiseSettledResult<void>[];
  try {
    for (const [index, statement] of pending.entries()) {
      dependencies.push(
        generated.dependenciesOf(() => started.push(statement.start(runner, lookUp))),
      );
      if (index < last && isBuilder(statement.source)) generated.watch(statement.source, index);
    }
  } finally {
    generated.dispose();
    outcomes = await Promise.allSettled(started);
  }
  for (const [index, outcome] of outcomes.entries()) {
    const missing = dependencies[index]?.find(({ hasValue }) => !hasValue);
    if (missing) {
      const statement = `A statement that uses ${missing.property}`;
      const reason =
        `the database generates that value when it runs the statement at index ${missing.index}; ` +
        'set it yourself, read it with a subquery, or use transaction()';
      throw withIndex(new DqliteError('STATEMENT_REFUSED', { statement, reason }), index);
    }
    if (outcome.status === 'rejected') throw withIndex(outcome.reason, index);
  }
  return dependencies.every(({ length }) => length === 0);
}

/** A statement that waits for its result. */
class PendingStatement implements BatchedQuery {
  queries: readonly BuiltQuery[] = [];
  readonly expectAffected: number | undefined;
  readonly source: BatchInput['source'];
  /** Set when the statement is logged. */
  logEnd: QueryEnding | undefined;
  #execution: Promise<unknown> | undefined;
  #reply: PromiseWithResolvers<FollowedResult> | undefined;
  /** Set while the batch waits for the builder's statement. */
  #onBuilt: (() => void) | undefined;

  constructor({ source, expectAffected }: BatchInput) {
    // No listener applies. Without the wait for them, a builder reads its values synchronously.
    this.source = isBuilder(source) ? copyOf(source).callListeners(false) : source;
    this.expectAffected = expectAffected;
  }

  /** Resolves when {@link queries} is complete. */
  async start(runner: PooledQueryRunner, lookUp: LookUp): Promise<void> {
    const { source } = this;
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
        this.#reply = Promise.withResolvers();
        return this.#reply.promise;
      });
    });
  }

  /** Passes the error to the builder. Resolves only if the builder has another statement to try. */
  async fail(error: unknown): Promise<void> {
    if (this.#reply === undefined) throw error;
    await this.#untilBuilt(() => this.#reply?.reject(error));
  }

  /** @returns the caller's result */
  async finish(result: FollowedResult): Promise<unknown> {
    await this.logEnd?.(result);
    convertRows(this.queries, result);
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

/** An INSERT builder falls back to another statement if the leader lacks RETURNING, or if a row refers to a later one. */
async function sendWithFallbacks(
  runner: PooledQueryRunner,
  pending: readonly PendingStatement[],
): Promise<FollowedResult[]> {
  for (;;) {
    try {
      return await sendAndLog(runner, pending);
    } catch (error) {
      const cause = databaseErrorOf(error);
      const failed = pending[cause?.statementIndex ?? -1];
      if (!failed || !(cause?.code === 'STATEMENT_REFUSED' || isForeignKeyError(error)))
        throw error;
      await failed.fail(error);
    }
  }
}

async function sendAndLog(
  runner: PooledQueryRunner,
  pending: readonly PendingStatement[],
): Promise<FollowedResult[]> {
  for (const statement of pending) {
    const [first, ...following] = statement.queries;
    statement.logEnd = first && (await startQuery(runner, ...first));
    for (const query of following) runner.dataSource.logger.logQuery(...query, runner);
  }
  try {
    return await runner.queryBatch(pending);
  } catch (thrown) {
    if (isDqliteError(thrown, 'UNEXPECTED_ROW_COUNT', 'MISUSE')) throw thrown;
    const index = isDqliteError(thrown) ? thrown.statementIndex : undefined;
    // An error that belongs to no statement, such as a timeout or a deferred constraint, is reported for COMMIT.
    const [sql, parameters] = pending[index ?? -1]?.queries[0] ?? ['COMMIT', []];
    const error = toQueryFailedError(runner, sql, parameters, thrown);
    throw index === undefined ? error : withIndex(error, index);
  }
}
