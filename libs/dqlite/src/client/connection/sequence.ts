/** A sequence: a write and the statements that follow it atomically, such as a read of the row that it wrote. */
import { DqliteError } from '../../errors/index.js';
import type { SqlParameter } from '../../values.js';
import { classify, type Statement } from '../sql/statement.js';
import type { QueryResult } from './exchanges.js';
import type { ExecResult } from './statement-runner.js';

/** A statement with the values of its parameters. */
export interface SqlStatement {
  readonly sql: string;
  readonly parameters: readonly SqlParameter[];
}

/** One statement of a sequence, classified. */
export interface Step {
  readonly statement: Statement;
  readonly parameters: readonly SqlParameter[];
}

/** The result of one statement. `lastInsertId` is 0 if the statement returns rows. */
export interface StepResult extends ExecResult, QueryResult {}

/** The result of the first statement, with those of the others in order. */
export interface SequenceResult extends StepResult {
  readonly following: readonly StepResult[];
}

export type Sequence = readonly [Step, ...Step[]];

/** @throws DqliteError `STATEMENT_REFUSED` unless `first` is a write and the others are reads or writes */
export function sequenceOf(first: SqlStatement, following: readonly SqlStatement[]): Sequence {
  const steps: Sequence = [stepOf(first), ...following.map(stepOf)];
  const rejected = steps.find(
    ({ statement: { kind } }, at) => kind !== 'write' && (kind !== 'read' || at === 0),
  );
  if (rejected === undefined) return steps;
  throw new DqliteError('STATEMENT_REFUSED', {
    statement: rejected.statement.sql,
    reason:
      'a sequence starts with an INSERT, UPDATE or DELETE, and continues with such statements or with SELECT',
  });
}

function stepOf({ sql, parameters }: SqlStatement): Step {
  return { statement: classify(sql), parameters };
}

/** Runs the steps in order and stops at the first error. */
export async function runSteps<T extends object>(
  [first, ...others]: Sequence,
  run: (step: Step) => Promise<T>,
): Promise<T & { readonly following: readonly T[] }> {
  const result = await run(first);
  const following: T[] = [];
  for (const step of others) following.push(await run(step));
  return { ...result, following };
}

/** Whether the sequence needs a savepoint inside the caller's transaction, so that a failed write undoes the earlier ones. */
export function hasSeveralWrites(steps: Sequence): boolean {
  return steps.some(({ statement }, at) => at > 0 && statement.writes);
}

const SAVEPOINT = 'SAVEPOINT microcluster_sequence';
const RELEASE = 'RELEASE microcluster_sequence';
const UNDO = 'ROLLBACK TO microcluster_sequence';

/** The operations that {@link inSavepoint} needs from the connection. */
export interface SavepointHost {
  /** Runs a statement under the caller's deadline and signal. */
  run(sql: string): Promise<unknown>;
  /** Runs a statement after an error, when the caller's deadline may have expired. */
  cleanUp(sql: string): Promise<unknown>;
  /** Called if the writes could not be undone. The transaction must not commit afterwards. */
  abandon(error: unknown): void | Promise<void>;
}

/** Calls `work` in a savepoint, and undoes its writes if it fails. */
export async function inSavepoint<T>(host: SavepointHost, work: () => Promise<T>): Promise<T> {
  await host.run(SAVEPOINT);
  try {
    const result = await work();
    await host.run(RELEASE);
    return result;
  } catch (error) {
    try {
      await host.cleanUp(UNDO);
      await host.cleanUp(RELEASE);
    } catch (failure) {
      await host.abandon(failure);
    }
    throw error;
  }
}
