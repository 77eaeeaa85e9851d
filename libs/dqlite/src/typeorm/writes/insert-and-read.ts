/** Runs an INSERT and reads its rows back, with the fewest statements that identify each row for certain. */
import { type EntityMetadata, QueryFailedError, type QueryResult, type QueryRunner } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { quoteAlways } from '../../sql/sql-names.js';
import { isDqliteError } from '../../errors/index.js';
import { disableLocalReads } from '../compat/schema-query-runner.js';
import {
  generatesConsecutiveIds,
  type InsertedRow,
  type RowKey,
  schemaQuery,
} from './inserted-keys.js';
import {
  type BuiltQuery,
  type EntityRows,
  LAST_ROWID,
  queryAll,
  selectRows,
  toEntityRows,
} from './read-back.js';

/** An INSERT that a query builder is about to run. */
export interface BuiltInsert {
  readonly query: BuiltQuery;
  readonly metadata: EntityMetadata;
  /** The escaped table name. */
  readonly table: string;
  readonly rows: readonly InsertedRow[];
  /** The key of each row. */
  readonly keys: readonly (RowKey | undefined)[];
  /** The columns to read back. */
  readonly columns: readonly ColumnMetadata[];
  /** Whether the caller asked for RETURNING. */
  readonly hasReturning: boolean;
  readonly hasConflictClause: boolean;
  /** Builds the same statement for a subset of the rows. */
  sqlFor(rows: readonly InsertedRow[]): string;
  /** Binds the builder's parameters to a statement that uses some of them. */
  bind(sql: string): BuiltQuery;
}

/** The result of an INSERT, and the stored row of each entity. */
export interface Inserted {
  readonly write: QueryResult;
  readonly rows: EntityRows;
}

export async function insertAndRead(runner: QueryRunner, insert: BuiltInsert): Promise<Inserted> {
  const { keys, metadata } = insert;
  const [first] = keys;
  if (first === undefined || !keys.every((key) => key !== undefined))
    return insertReturning(runner, insert);
  if (needsNoRead(insert)) return insertWithoutRead(runner, insert, first);
  const isUniform = keys.every(
    ({ kind, names }) => kind === first.kind && names.join() === first.names.join(),
  );
  if (keys.length === 1 || (isUniform && first.kind === 'given')) {
    const [write, read] = await queryAll(runner, insert.query, [selectByKeys(insert, keys)]);
    return { write, rows: rowsOf(insert, keys, write, read) };
  }
  if (isUniform && first.kind === 'increment') {
    disableLocalReads(runner);
    const { records } = await runner.query(...schemaQuery(metadata.tableName), true);
    if (generatesConsecutiveIds(metadata.tableName, records))
      return insertConsecutive(runner, insert, keys);
  }
  return insertRowByRow(runner, insert, keys);
}

/** Whether only generated values are missing, and they are known without a read. TypeORM does not read them either. */
function needsNoRead({
  columns,
  rows,
  keys,
  hasConflictClause,
  hasReturning,
}: BuiltInsert): boolean {
  if (hasConflictClause || hasReturning) return false;
  const isLastRowid = keys.length === 1 && keys[0]?.kind === 'increment';
  return columns.every((column) =>
    column.generationStrategy === 'uuid'
      ? rows.every((row) => row.get(column)?.kind === 'constant')
      : column.generationStrategy === 'increment' && isLastRowid,
  );
}

async function insertWithoutRead(
  runner: QueryRunner,
  { query }: BuiltInsert,
  { kind, names: [id = ''] }: RowKey,
): Promise<Inserted> {
  const write = await runner.query(...query, true);
  return { write, rows: kind === 'increment' && write.affected === 1 ? [{ [id]: write.raw }] : [] };
}

async function insertConsecutive(
  runner: QueryRunner,
  insert: BuiltInsert,
  generated: readonly RowKey[],
): Promise<Inserted> {
  const { tableName } = insert.metadata;
  const keys = generated.map((key, at) => ({
    ...key,
    values: [`${LAST_ROWID} - ${generated.length - 1 - at}`],
  }));
  // Query the schema again outside a transaction, because it may have changed since it was checked.
  const recheck = runner.isTransactionActive ? [] : [schemaQuery(tableName)];
  const [write, read, schema] = await queryAll(runner, insert.query, [
    selectByKeys(insert, keys),
    ...recheck,
  ]);
  const isCertain = schema === undefined || generatesConsecutiveIds(tableName, schema.records);
  return { write, rows: isCertain ? rowsOf(insert, keys, write, read) : [] };
}

async function insertRowByRow(
  runner: QueryRunner,
  insert: BuiltInsert,
  keys: readonly RowKey[],
): Promise<Inserted> {
  const [first = insert.query, ...following] = keys.flatMap((key, at) => [
    insert.bind(insert.sqlFor(insert.rows.slice(at, at + 1))),
    selectByKeys(insert, [key]),
  ]);
  const results = await queryAll(runner, first, following);
  const writes = results.filter((_, at) => at % 2 === 0);
  const rows = keys.flatMap((key, at) => rowsOf(insert, [key], writes[at], results[2 * at + 1]));
  const records = writes.flatMap((write) => write.records);
  return { write: { raw: insert.hasReturning ? records : writes.at(-1)?.raw, records }, rows };
}

/** For rows without a key. If the server lacks RETURNING, the rows are stored but their entities are not completed. */
async function insertReturning(runner: QueryRunner, insert: BuiltInsert): Promise<Inserted> {
  if (!insert.hasReturning) {
    const names = insert.columns.map(({ databaseName }) => quoteAlways(databaseName));
    const query = insert.bind(`${insert.sqlFor(insert.rows)} RETURNING ${names.join(', ')}`);
    try {
      return { write: await runner.query(...query, true), rows: [] };
    } catch (error) {
      const isRejected =
        error instanceof QueryFailedError && isDqliteError(error.driverError, 'STATEMENT_REFUSED');
      if (!isRejected) throw error;
    }
  }
  return { write: await runner.query(...insert.query, true), rows: [] };
}

function selectByKeys({ table, columns, bind }: BuiltInsert, keys: readonly RowKey[]): BuiltQuery {
  const keyNames = keys[0]?.names ?? [];
  return bind(selectRows({ table, columns, keyNames, keys: keys.map(({ values }) => values) }));
}

function rowsOf(
  { columns, hasConflictClause }: BuiltInsert,
  keys: readonly RowKey[],
  write: QueryResult | undefined,
  read: QueryResult | undefined,
): EntityRows {
  // After an ignored row, the last rowid belongs to an earlier statement. An INSERT into a view also reports no
  // changes, but an explicit key still finds its row.
  const isIgnored = write?.affected === 0 && (hasConflictClause || keys[0]?.kind !== 'given');
  return toEntityRows(isIgnored ? undefined : read, columns, keys.length);
}
