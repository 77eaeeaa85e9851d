/** Does what TypeORM's drivers do around every statement: logging, notifying subscribers, and wrapping errors. */
import { QueryFailedError, type QueryResult, type QueryRunner } from 'typeorm';
import { BroadcasterResult } from 'typeorm/subscriber/BroadcasterResult.js';
import { isDqliteError, toError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import { rulesOf } from '../values/value-rules.js';

/**
 * Runs a statement. Its error becomes the `driverError` of a `QueryFailedError`.
 *
 * @param runner provides the data source, whose logger and subscribers are notified
 */
export async function runWithEvents(
  runner: QueryRunner,
  sql: string,
  parameters: unknown[],
  run: () => Promise<QueryResult>,
): Promise<QueryResult> {
  const started = startQuery(runner, sql, parameters);
  const end = typeof started === 'function' ? started : await started;
  let result: QueryResult;
  try {
    result = await run();
  } catch (thrown) {
    const failure = toQueryFailedError(runner, sql, parameters, thrown);
    await end(undefined, failure.driverError);
    throw failure;
  }
  await end(result);
  return result;
}

/** Reports the result or the error of a statement. */
export type QueryEnding = (result: QueryResult | undefined, error?: Error) => Promise<void>;

/** Reports that a statement begins. Without subscribers it is synchronous, so that statements keep their order. */
export function startQuery(
  runner: QueryRunner,
  sql: string,
  parameters: unknown[],
): QueryEnding | Promise<QueryEnding> {
  const { logger, subscribers } = runner.dataSource;
  logger.logQuery(sql, parameters, runner);
  const ending = (): QueryEnding => endingOf(runner, sql, parameters);
  if (subscribers.length === 0) return ending();
  return runner.broadcaster.broadcast('BeforeQuery', sql, parameters).then(ending);
}

function endingOf(runner: QueryRunner, sql: string, parameters: unknown[]): QueryEnding {
  const { dataSource, broadcaster } = runner;
  const { logger, options } = dataSource;
  const startedAt = performance.now();
  return async (result, error) => {
    const elapsed = performance.now() - startedAt;
    const succeeded = result !== undefined;
    const { maxQueryExecutionTime: slow = 0 } = options;
    if (succeeded && slow > 0 && elapsed > slow)
      logger.logQuerySlow(elapsed, sql, parameters, runner);
    if (dataSource.subscribers.length === 0) return;
    const broadcastResult = new BroadcasterResult();
    broadcaster.broadcastAfterQueryEvent(
      broadcastResult,
      sql,
      parameters,
      succeeded,
      elapsed,
      result?.raw,
      error,
    );
    await broadcastResult.wait();
  };
}

/** Logs a statement's error, and wraps it in a `QueryFailedError`. */
export function toQueryFailedError(
  runner: QueryRunner,
  sql: string,
  parameters: unknown[],
  thrown: unknown,
): QueryFailedError {
  const error = isDqliteError(thrown)
    ? rulesOf(runner.dataSource).toDriverError(thrown, runner, [sql, parameters])
    : toError(thrown);
  runner.dataSource.logger.logQueryError(error, sql, parameters, runner);
  return new QueryFailedError(sql, parameters, error);
}
