/** Makes an operation of several statements atomic inside a transaction, such as a `save()` with cascades. */
import { OPERATION_SAVEPOINT } from '../client/connection/statement-runner.js';
import type { SqlCallOptions } from '../engine/engine.js';
import { toQueryFailedError } from './compat/query-events.js';
import type { DeadlineFactory, TransactionLevel } from './transaction-level.js';
import { type ScopeRunner, transactionScopes } from './transaction-scope.js';

export interface SavepointContext {
  readonly runner: ScopeRunner;
  readonly parent: TransactionLevel;
  readonly createDeadline: DeadlineFactory;
  readonly options: () => SqlCallOptions;
}

/** No query runner owns such a level, so `commitTransaction()` cannot end it. */
const OWNER = { runner: {}, isExplicit: false, capturesRunner: false };

/** Runs `work` in a child level of `parent`, and undoes its writes if it rejects. */
export async function inSavepoint<T>(
  context: SavepointContext,
  work: () => Promise<T>,
): Promise<T> {
  const { runner, parent, createDeadline, options } = context;
  const { connection } = parent;
  const name = `${OPERATION_SAVEPOINT}${parent.depth}`;
  const asQueryError = (error: unknown): never => {
    throw toQueryFailedError(runner, `SAVEPOINT ${name}`, [], error);
  };
  void parent.writes?.send();
  const level = await parent.nest(createDeadline, OWNER).catch(asQueryError);
  let isOpen = false;
  try {
    await level
      .run(createDeadline, () => connection.run(`SAVEPOINT ${name}`, [], options()))
      .catch(asQueryError);
    isOpen = true;
    const result = await transactionScopes.run({ runner, level }, work);
    await level
      .commit(createDeadline, () => connection.run(`RELEASE ${name}`, [], options()))
      .catch(asQueryError);
    return result;
  } catch (error) {
    // If the rollback fails, so does the parent. It ignores the caller's signal and deadline.
    const undo = async (): Promise<void> => {
      if (!isOpen) return;
      await connection.run(`ROLLBACK TO ${name}`);
      await connection.run(`RELEASE ${name}`);
    };
    await level.rollBack(createDeadline, undo).catch(() => undefined);
    throw error;
  }
}
