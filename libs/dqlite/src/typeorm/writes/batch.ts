/**
 * Implements `DqliteDataSource.batch()`, which has the results and effects of its statements in `transaction()`. It sends
 * them at once if that is certain to make no difference, and otherwise runs that transaction.
 */
import { checkRowCount } from '../../client/connection/sequence.js';
import { errorAfterCommit } from '../../errors/index.js';
import { type BatchInput, withIndex } from './batch-input.js';
import { executeThrough, isBuilder, runsApplicationCode } from '../compat/batched-builder.js';
import type { InterceptedQuery } from '../compat/execute-hooks.js';
import { callsListeners, hasGeneralSubscriber } from '../compat/listeners.js';
import { runPipelined } from './pipelined-batch.js';
import type { PooledQueryRunner } from '../pooled-query-runner.js';
import type { TransactionLevel } from '../transactions/transaction-level.js';

/** @returns the result of each statement */
export async function runBatch(
  runner: PooledQueryRunner,
  inputs: readonly BatchInput[],
): Promise<unknown[]> {
  if (inputs.length === 0) return [];
  void runner.driver.engine;
  const results = hasListeners(runner, inputs) ? undefined : await runPipelined(runner, inputs);
  return results ?? runInTransaction(runner, inputs);
}

/** Listeners, and the application's methods of a builder, can read, write and fail between two statements. */
export function hasListeners(runner: PooledQueryRunner, inputs: readonly BatchInput[]): boolean {
  return (
    hasGeneralSubscriber(runner.dataSource) ||
    inputs.some(
      ({ source }) => isBuilder(source) && (callsListeners(source) || runsApplicationCode(source)),
    )
  );
}

/** Runs the statements one after another, in the runner's transaction. */
export async function runEach(
  runner: PooledQueryRunner,
  inputs: readonly BatchInput[],
): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const { rows } of inputs) rows?.restore();
  for (const [index, input] of inputs.entries()) {
    input.rows?.restore();
    results.push(await runOne(runner, input, index));
    input.rows?.complete();
  }
  return results;
}

async function runInTransaction(
  runner: PooledQueryRunner,
  inputs: readonly BatchInput[],
): Promise<unknown[]> {
  let level: TransactionLevel | undefined;
  const work = (): Promise<unknown[]> => {
    level = runner.currentLevel();
    return runEach(runner, inputs);
  };
  try {
    return await runner.transaction(work, { isolation: undefined, isDedicated: true });
  } catch (error) {
    throw level?.isDurable && inputs.some((it) => it.writes)
      ? errorAfterCommit('The batch', error)
      : error;
  }
}

async function runOne(
  runner: PooledQueryRunner,
  { source, expectAffected }: BatchInput,
  index: number,
): Promise<unknown> {
  let affected = 0;
  const query: InterceptedQuery = async (statement, following) => {
    const result = await runner.query(...statement, true, following);
    for (const part of [result, ...(result.following ?? [])]) affected += part.affected ?? 0;
    return result;
  };
  const result = await (
    isBuilder(source) ? executeThrough(source, runner, query) : query(source)
  ).catch((error: unknown) => Promise.reject(withIndex(error, index)));
  const missed = checkRowCount(index, expectAffected, affected);
  if (missed !== undefined) throw missed;
  return result;
}
