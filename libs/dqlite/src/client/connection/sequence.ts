/** A sequence: statements that run atomically, such as a write and a read of its row, or those of `batch()`. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import {
  copyParameters,
  type SqlParameter,
  type SqlStatement,
  type SqlValue,
} from '../../values.js';
import { classify, type Statement } from '../../sql/statement.js';
import type { QueryResult } from './exchanges.js';
import type { ExecResult } from './statement-runner.js';

/** One statement of a batch. */
export interface SqlBatchStatement extends SqlStatement {
  /** The batch fails with `UNEXPECTED_ROW_COUNT` unless the statement changes exactly this many rows. */
  readonly expectAffected?: number | undefined;
  /** Whether it forms one statement with the previous entry. It shares that entry's index, and adds to its row count. */
  readonly isContinuation?: boolean | undefined;
  /**
   * For a read of an optimistic transaction: the batch fails with `UNEXPECTED_ROW_COUNT` unless it returns exactly these
   * rows. Such reads come first in a batch, and their indexes are negative, so that the other statements keep theirs.
   */
  readonly expectRows?: Rows | undefined;
}

export interface BatchMode {
  /**
   * Whether the batch is a write followed by the statements that complete it, such as the read of its row. It then costs
   * no more round trips than the write alone. Errors have no `statementIndex`, `asStored` applies only to the write, and
   * inside an open transaction, a failed read does not undo a single write. A batch with expectations ignores this option.
   */
  readonly asOneWrite?: boolean;
}

type Rows = readonly (readonly SqlValue[])[];

/** One statement of a sequence, classified. */
export interface Step {
  readonly statement: Statement;
  readonly parameters: readonly SqlParameter[];
  /** In a batch, the index that errors report. */
  readonly index?: number;
  /** The number of rows that the steps with this index must have changed so far. */
  readonly expectAffected?: number | undefined;
  readonly expectRows?: Rows | undefined;
  /** Whether the batch fails unless this INSERT adds a row, because a later statement reads the row's id. */
  readonly mustAddRow?: boolean;
}

/** The result of one statement. `lastInsertId` is 0 if the statement returns rows. */
export interface StepResult extends ExecResult, QueryResult {}

export type Sequence = readonly [Step, ...Step[]];

/** @throws DqliteError `STATEMENT_REFUSED` unless `first` is a write and the others are reads or writes */
function sequenceOf(first: SqlStatement, following: readonly SqlStatement[]): Sequence {
  const steps: Sequence = [stepOf(first), ...following.map(stepOf)];
  const rejected = steps.find(
    ({ statement: { kind, editsSchema } }, at) =>
      editsSchema || (kind !== 'write' && (kind !== 'read' || at === 0)),
  );
  if (rejected === undefined) return steps;
  throw new DqliteError('STATEMENT_REFUSED', {
    statement: rejected.statement.sql,
    reason:
      'a sequence starts with an INSERT, UPDATE or DELETE, and continues with such statements or with SELECT',
  });
}

function stepOf({ sql, parameters }: SqlStatement): Step {
  return { statement: classify(sql), parameters: copyParameters(parameters) };
}

/**
 * @returns undefined for an empty batch
 * @throws DqliteError `STATEMENT_REFUSED` unless each statement reads or writes rows, or `PARAMETER_COUNT`
 */
export function batchOf(
  statements: readonly SqlBatchStatement[],
  { asOneWrite }: BatchMode = {},
): Sequence | undefined {
  const [write] = statements;
  if (asOneWrite && write && !statements.some(hasExpectation))
    return sequenceOf(write, statements.slice(1));
  let index = -1 - statements.filter(({ expectRows }) => expectRows).length;
  const steps = statements.map((entry): Step => {
    const { expectAffected, expectRows } = entry;
    const parameters = copyParameters(entry.parameters);
    if (entry.isContinuation !== true) index += 1;
    try {
      const statement = classifyBatched(entry.sql);
      const [given, expected] = [parameters.length, statement.parameterCount];
      if (given !== expected) throw new DqliteError('PARAMETER_COUNT', { given, expected });
      return { statement, parameters, index, expectAffected, expectRows };
    } catch (error) {
      throw atStatement(error, index);
    }
  });
  const [first, ...others] = withRequiredRows(steps);
  return first && [first, ...others];
}

/** A statement that also calls changes() can tell by itself whether a row was added. So can the read that completes an INSERT. */
function withRequiredRows(steps: Step[]): Step[] {
  let insert = -1;
  for (const [at, { statement, index }] of steps.entries()) {
    const { readsLastWrite: reads } = statement;
    const source = steps[insert];
    const needsRow = reads.includes('last_insert_rowid') && !reads.includes('changes');
    if (needsRow && source && source.index !== index)
      steps[insert] = { ...source, mustAddRow: true };
    if (statement.insert !== undefined) insert = at;
  }
  return steps;
}

/** Whether the result proves that the statement has added a row. A result with rows has no id. */
export function hasAddedRow(
  { insert, returning }: Statement,
  { lastInsertId, rowsAffected }: ExecResult,
): boolean {
  return returning ? insert === 'plain' && rowsAffected > 0 : lastInsertId !== 0;
}

function hasExpectation({ expectAffected, expectRows }: SqlBatchStatement): boolean {
  return expectAffected !== undefined || expectRows !== undefined;
}

/** @throws DqliteError `STATEMENT_REFUSED` unless the statement reads or writes rows */
export function classifyBatched(sql: string): Statement {
  const statement = classify(sql);
  const { kind, editsSchema } = statement;
  if (kind === 'read' || (kind === 'write' && !editsSchema)) return statement;
  const reason =
    editsSchema || kind === 'ddl' || kind === 'pragma'
      ? 'a batch only reads and writes rows; use a migration or transaction()'
      : 'a batch is a transaction already; remove this statement';
  throw new DqliteError('STATEMENT_REFUSED', { statement: statement.sql, reason });
}

/** Records which statement of a batch has caused the error. Errors of the connection are shared, and stay unchanged. */
export function atStatement<E>(error: E, statementIndex: number | undefined): E {
  if (statementIndex === undefined || !isDqliteError(error, ...STATEMENT_ERRORS)) return error;
  return Object.assign(error, { statementIndex });
}

const STATEMENT_ERRORS = [
  'CONSTRAINT',
  'INVALID_PARAMETER',
  'MISUSE',
  'PARAMETER_COUNT',
  'SQL',
  'STATEMENT_REFUSED',
  'TOO_MANY_PARAMETERS',
  'UNEXPECTED_ROW_COUNT',
] as const;

/** Checks the expectations of one run of a sequence. */
export class RowCounter {
  #index = 0;
  #actual = 0;

  /** Call it for each step in order. @returns the error if the step has missed its expectation */
  check(step: Step, result: ExecResult & { readonly rows: Rows }): DqliteError | undefined {
    const { index = 0, expectAffected: expected, expectRows } = step;
    const { rowsAffected, rows } = result;
    if (step.mustAddRow && !hasAddedRow(step.statement, result)) return noRowAdded(index);
    if (expectRows && !sameRows(expectRows, rows)) return changedRows(index);
    const actual = rowsAffected + (index === this.#index ? this.#actual : 0);
    this.#index = index;
    this.#actual = actual;
    return checkRowCount(index, expected, actual);
  }
}

export function sameRows(first: Rows, second: Rows): boolean {
  const same = (a: unknown, b: unknown): boolean =>
    a instanceof Uint8Array && b instanceof Uint8Array ? Buffer.compare(a, b) === 0 : a === b;
  return (
    first.length === second.length &&
    first.every(
      (row, at) =>
        row.length === second[at]?.length &&
        row.every((value, column) => same(value, second[at]?.[column])),
    )
  );
}

function noRowAdded(index: number): DqliteError {
  const error = new DqliteError('STATEMENT_REFUSED', {
    statement: 'A statement with last_insert_rowid()',
    reason:
      'the INSERT before it has reported no new row, so the batch was rolled back. Select the id by a unique value instead',
  });
  return atStatement(error, index);
}

function changedRows(index: number): DqliteError {
  const error = new DqliteError('UNEXPECTED_ROW_COUNT', { index, expected: 0, actual: 0 });
  error.message = 'The result of a read has changed';
  return atStatement(error, index);
}

/** @returns the error if the statement at `index` of a batch has missed its expectation */
export function checkRowCount(
  index: number,
  expected: number | undefined,
  actual: number,
): DqliteError | undefined {
  if (expected === undefined || expected === actual) return undefined;
  return atStatement(new DqliteError('UNEXPECTED_ROW_COUNT', { index, expected, actual }), index);
}

export const EMPTY_RESULT: StepResult = { columns: [], rows: [], lastInsertId: 0, rowsAffected: 0 };

/** The statement that decides which locks the sequence needs: its first write, if it has one. */
export function mainStatement(steps: Sequence): Statement {
  return (steps.find(({ statement }) => statement.writes) ?? steps[0]).statement;
}

/** Whether a failure must undo earlier steps inside a larger transaction: in a batch, or with several writes. */
export function needsSavepoint(steps: readonly Step[]): boolean {
  return steps.some(
    ({ statement, index }, at) => statement.writes && (at > 0 || index !== undefined),
  );
}
