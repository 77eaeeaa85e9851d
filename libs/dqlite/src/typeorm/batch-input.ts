/** Parses the argument of `DqliteDataSource.batch()`. */
import { atStatement } from '../client/connection/sequence.js';
import { DqliteError } from '../errors/index.js';
import { type Builder, isBuilder, runnerOf } from './compat/batched-builder.js';
import { parameterizedSql } from './compat/display-sql.js';
import type { BuiltQuery } from './read-back.js';
import { TransactionalQueryRunner } from './transactional-query-runner.js';

export interface BatchInput {
  readonly source: Builder | BuiltQuery;
  readonly expectAffected: number | undefined;
}

/** @throws DqliteError `MISUSE` */
export function parseBatch(statements: unknown, runner: TransactionalQueryRunner): BatchInput[] {
  if (!Array.isArray(statements))
    throw new DqliteError('MISUSE', { what: 'batch()', reason: 'pass an array of statements' });
  return Array.from(statements, (statement: unknown, index) => {
    const input = parseStatement(isBuilder(statement) ? { query: statement } : statement, index);
    if (isBuilder(input.source)) checkOwner(input.source, runner, index);
    return input;
  });
}

function parseStatement(statement: unknown, index: number): BatchInput {
  if (statement instanceof Promise)
    throw misuse(index, 'it is a promise; pass the query builder without executing it');
  const fields: Record<string, unknown> = typeof statement === 'object' ? { ...statement } : {};
  const { query, sql, parameters = [], expectAffected } = fields;
  if (!Array.isArray(parameters)) throw misuse(index, "'parameters' must be an array");
  let source: BatchInput['source'];
  if (isBuilder(query)) source = query;
  else if (typeof sql === 'string') source = snapshot(sql, parameters);
  else throw misuse(index, 'pass a query builder, { query: builder } or { sql, parameters }');
  // A misspelled expectation must not let the batch commit.
  const known = ['expectAffected', ...(source === query ? ['query'] : ['sql', 'parameters'])];
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw misuse(index, `it has the property '${unknown}'; use only ${known.join(', ')}`);
  if (expectAffected === undefined) return { source, expectAffected };
  if (typeof expectAffected !== 'number' || !Number.isInteger(expectAffected) || expectAffected < 0)
    throw misuse(index, "'expectAffected' must be an integer of 0 or more");
  return { source, expectAffected };
}

/** The caller may reuse its array. That of `getQueryAndParameters()` is kept, because it identifies the conversions. */
function snapshot(sql: string, parameters: unknown[]): BuiltQuery {
  const isPlain = parameterizedSql(sql, parameters).values === parameters;
  return [sql, isPlain ? [...parameters] : parameters];
}

function checkOwner(builder: Builder, runner: TransactionalQueryRunner, index: number): void {
  if (builder.dataSource.driver !== runner.driver)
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
  if (level === undefined || level.connection === runner.currentLevel()?.connection) return;
  throw misuse(
    index,
    'its query builder belongs to a transaction that the batch cannot join; call batch() inside transaction()',
  );
}

export function misuse(index: number, reason: string): DqliteError {
  const what = `The statement at index ${index} of the batch`;
  return atStatement(new DqliteError('MISUSE', { what, reason }), index);
}
