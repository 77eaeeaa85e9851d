/** Parses the argument of `DqliteDataSource.batch()`. */
import { type Driver, InstanceChecker, QueryFailedError, TypeORMError } from 'typeorm';
import { atStatement, classifyBatched } from '../../client/connection/sequence.js';
import { DqliteError, isDqliteError, toError } from '../../errors/index.js';
import {
  type Builder,
  checkBatchable,
  deepCopyOf,
  isBuilder,
  runnerOf,
} from '../compat/batched-builder.js';
import { copyValues, parameterizedSql } from '../compat/display-sql.js';
import { type PendingRows, SavedRows } from '../compat/saved-rows.js';
import type { BuiltQuery } from './read-back.js';
import type { TransactionLevel } from '../transactions/transaction-level.js';
import { ambientLevel } from '../transactions/transaction-scope.js';
import { TransactionalQueryRunner } from '../transactions/transactional-query-runner.js';

export interface BatchInput {
  /** A copy, because the caller may change its builder or its parameters after the call. */
  readonly source: Builder | BuiltQuery;
  /** Defined for a builder that writes. */
  readonly rows?: SavedRows;
  readonly writes: boolean;
  readonly expectAffected: number | undefined;
}

/** @throws DqliteError `MISUSE` or `STATEMENT_REFUSED` */
export function parseBatch(statements: unknown, driver: Driver): BatchInput[] {
  if (!Array.isArray(statements))
    throw new DqliteError('MISUSE', { what: 'batch()', reason: 'pass an array of statements' });
  const level = ambientLevel(driver);
  const pending: PendingRows = new Map(level?.writes?.pendingRows);
  return Array.from(statements, (it: unknown, index) =>
    withRows(parseInput(it, index, driver, level), pending, false),
  );
}

/** Records the rows of a builder that writes. See {@link SavedRows} for the parameters. */
export function withRows(
  input: BatchInput,
  pending: PendingRows,
  isOwnMoment: boolean,
): BatchInput {
  const { source, writes } = input;
  if (!writes || !isBuilder(source)) return input;
  return { ...input, rows: new SavedRows(source, pending, isOwnMoment) };
}

/** @param level the transaction in which the statement will run */
export function parseInput(
  statement: unknown,
  index: number,
  driver: Driver,
  level: TransactionLevel | undefined,
): BatchInput {
  const { source, expectAffected } = parseStatement(
    isBuilder(statement) ? { query: statement } : statement,
    index,
  );
  const parsed = isBuilder(source)
    ? parseBuilder(source, driver, level, index)
    : parseSql(source, index);
  if (!parsed.writes && expectAffected !== undefined)
    throw misuse(index, "it changes no rows; put 'expectAffected' on a write");
  return { source: parsed.source, writes: parsed.writes, expectAffected };
}

function parseStatement(statement: unknown, index: number): Omit<BatchInput, 'writes'> {
  if (statement instanceof Promise)
    throw misuse(index, 'it is a promise; pass the query builder without executing it');
  const fields: Record<string, unknown> = typeof statement === 'object' ? { ...statement } : {};
  const { query, sql, parameters = [], expectAffected } = fields;
  if (!Array.isArray(parameters)) throw misuse(index, "'parameters' must be an array");
  let source: BatchInput['source'];
  if (isBuilder(query)) source = query;
  else if (typeof sql === 'string') source = [sql, parameters];
  else throw misuse(index, 'pass a query builder, { query: builder } or { sql, parameters }');
  // Reject unknown keys, so that a misspelled expectation cannot let the batch commit.
  const known = ['expectAffected', ...(source === query ? ['query'] : ['sql', 'parameters'])];
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw misuse(index, `it has the property '${unknown}'; use only ${known.join(', ')}`);
  if (expectAffected === undefined) return { source, expectAffected };
  if (typeof expectAffected !== 'number' || !Number.isInteger(expectAffected) || expectAffected < 0)
    throw misuse(index, "'expectAffected' must be an integer of 0 or more");
  return { source, expectAffected };
}

function parseSql(
  [sql, parameters]: BuiltQuery,
  index: number,
): Omit<BatchInput, 'expectAffected'> {
  const sent = parameterizedSql(sql, parameters);
  try {
    return { source: [sql, copyValues(sql, parameters)], writes: classifyBatched(sent.sql).writes };
  } catch (error) {
    throw withIndex(new QueryFailedError(sql, parameters, toError(error)), index);
  }
}

function parseBuilder(
  builder: Builder,
  driver: Driver,
  level: TransactionLevel | undefined,
  index: number,
): Omit<BatchInput, 'expectAffected'> {
  checkOwner(builder, driver, level, index);
  try {
    checkBatchable(builder, level !== undefined);
  } catch (error) {
    throw withIndex(error, index);
  }
  return { source: deepCopyOf(builder), writes: !InstanceChecker.isSelectQueryBuilder(builder) };
}

function checkOwner(
  builder: Builder,
  driver: Driver,
  joined: TransactionLevel | undefined,
  index: number,
): void {
  if (builder.dataSource.driver !== driver)
    throw misuse(
      index,
      'its query builder belongs to another data source; create it with this one',
    );
  const own = runnerOf(builder);
  if (own?.isReleased)
    throw misuse(
      index,
      'its query builder belongs to a released query runner; create a new builder',
    );
  const level = own instanceof TransactionalQueryRunner ? own.currentLevel() : undefined;
  if (level === undefined || level.connection === joined?.connection) return;
  throw misuse(
    index,
    'its query builder belongs to a transaction that the batch cannot join; call batch() inside transaction()',
  );
}

function misuse(index: number, reason: string): DqliteError {
  const what = `The statement at index ${index} of the batch`;
  return atStatement(new DqliteError('MISUSE', { what, reason }), index);
}

/** Names the statement in a database error. The errors of subscribers and transformers keep their messages. */
export function withIndex<E>(error: E, index: number): E {
  if (!(error instanceof TypeORMError) && !isDqliteError(error)) return error;
  if (error instanceof QueryFailedError) atStatement(error.driverError, index);
  const message = `${error.message} (statement at index ${index} of the batch)`;
  const stack = error.stack?.replace(error.message, () => message);
  return Object.assign(error, { message, stack, statementIndex: index });
}
