/**
 * A write outside a transaction is committed before TypeORM completes its entities and calls its listeners. This file
 * makes an error in those steps say so.
 */
import type { ObjectLiteral, QueryBuilder, QueryRunner } from 'typeorm';
import { databaseErrorOf, errorAfterCommit } from '../../errors/index.js';
import { runAsStep } from '../transactions/late-writes.js';
import { afterQueuedWrites } from '../transactions/optimistic/after-queued-writes.js';
import { type InterceptedQuery, interceptQuery, restoreRaw } from './execute-hooks.js';
import { markHydrated } from './hydrated-values.js';
import { callsListeners } from './listeners.js';
import { disableLocalReads } from './schema-query-runner.js';

type Builder = QueryBuilder<ObjectLiteral>;
type WriteResult = { raw: unknown; generatedMaps?: ObjectLiteral[] };

/** The builders whose current execution has committed its write, and the runners of such builders. */
const committed = new WeakSet<Builder | QueryRunner>();

/**
 * The runner for the `execute()` of a builder that writes.
 *
 * @param runner the result of TypeORM's `obtainQueryRunner()`
 * @param write runs the statement, by default on `runner`
 */
export function writingRunner(
  builder: Builder,
  runner: QueryRunner,
  write: InterceptedQuery = (statement) => runner.query(...statement, true),
): QueryRunner {
  // Disable local reads, because the reads of a subscriber such as `beforeInsert` decide what is written.
  disableLocalReads(runner);
  return interceptQuery(runner, runner !== builder['queryRunner'], async (statement) => {
    const result = await write(statement);
    if (!runner.isTransactionActive) committed.add(builder).add(runner);
    return result;
  });
}

/** Calls the `execute()` of a builder that uses {@link writingRunner}. */
export async function executeWrite<T extends WriteResult>(
  builder: Builder,
  execute: () => Promise<T>,
): Promise<T> {
  const { driver } = builder.dataSource;
  try {
    const result = await runAsStep(driver, () =>
      afterQueuedWrites(driver, builder['queryRunner'], execute),
    );
    restoreRaw(result);
    markHydrated(builder.expressionMap, result.generatedMaps);
    return result;
  } catch (error) {
    throw committed.has(builder) ? errorAfterWrite(error, callsListeners(builder)) : error;
  } finally {
    committed.delete(builder);
  }
}

/** A listener's own error is passed on, as in TypeORM. Unlike a database error, it makes no claim about the outcome. */
export function errorAfterWrite(error: unknown, hasListeners: boolean): unknown {
  const isPassedOn = hasListeners && databaseErrorOf(error) === undefined;
  return isPassedOn ? error : errorAfterCommit('The write', error);
}

/** Whether a builder has committed a write on `runner` outside a transaction. */
export function hasAutocommitted(runner: QueryRunner): boolean {
  return committed.has(runner);
}
