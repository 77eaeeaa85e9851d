/** Does what TypeORM's drivers do around every statement: logging, notifying subscribers, and wrapping errors. */
import { QueryFailedError, type QueryResult, type QueryRunner } from 'typeorm';
import { BroadcasterResult } from 'typeorm/subscriber/BroadcasterResult.js';
import { toError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import { toDriverError } from '../ported/driver-errors.js';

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
  const { dataSource, broadcaster } = runner;
  const { logger, options } = dataSource;
  const isSubscribed = dataSource.subscribers.length > 0;
  logger.logQuery(sql, parameters, runner);
  if (isSubscribed) await broadcaster.broadcast('BeforeQuery', sql, parameters);
  const startedAt = performance.now();
  const after = async (result: QueryResult | undefined, error?: Error): Promise<void> => {
    if (!isSubscribed) return;
    const broadcastResult = new BroadcasterResult();
    const elapsed = performance.now() - startedAt;
    const succeeded = result !== undefined;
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
  let result: QueryResult;
  try {
    result = await run();
  } catch (thrown) {
    const failure = toQueryFailedError(runner, sql, parameters, thrown);
    await after(undefined, failure.driverError);
    throw failure;
  }
  const elapsed = performance.now() - startedAt;
  const { maxQueryExecutionTime: slow = 0 } = options;
  if (slow > 0 && elapsed > slow) logger.logQuerySlow(elapsed, sql, parameters, runner);
  await after(result);
  return result;
}

/** Logs a statement's error, and wraps it in a `QueryFailedError`. */
export function toQueryFailedError(
  runner: QueryRunner,
  sql: string,
  parameters: unknown[],
  thrown: unknown,
): QueryFailedError {
  const error = toDriverError(toError(thrown), runner.dataSource, sql, parameters);
  runner.dataSource.logger.logQueryError(error, sql, parameters, runner);
  return new QueryFailedError(sql, parameters, error);
}
