/** Reads the rows that a query builder has written, in the transaction of the write and without RETURNING. */
import type { ObjectLiteral, QueryResult, QueryRunner } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { quoteAlways } from '../../sql/sql-names.js';
import type { SqlRow } from '../../engine/engine.js';

/** A statement as a query builder produces it. */
export type BuiltQuery = readonly [sql: string, parameters: unknown[]];

/** The result of a write, with the results of the statements that followed it. */
export type FollowedResult = QueryResult<SqlRow> & {
  following?: readonly QueryResult<SqlRow>[];
};

/** The row of each entity, keyed by column name, or undefined if no row was found. */
export type EntityRows = (ObjectLiteral | undefined)[];

export const LAST_ROWID = 'last_insert_rowid()';

type ReadColumn = Pick<ColumnMetadata, 'databaseName' | 'type'>;

/** Which columns to read from which rows. */
export interface RowSelection {
  /** The escaped table name. */
  readonly table: string;
  readonly columns: readonly ReadColumn[];
  /** The names of the columns that identify a row. */
  readonly keyNames: readonly string[];
  /** For each entity, the SQL expressions of its key. */
  readonly keys: readonly (readonly string[])[];
}

/** A query that returns each row with the index of its entity. SQLite compares the keys, so affinity and collation apply. */
export function selectRows({ table, columns, keyNames, keys }: RowSelection): string {
  const rows = keys.map((key, index) => `(${index}, ${key.join(', ')})`);
  const matches = keyNames.map((name, at) => `t.${quoteAlways(name)} = +k.column${at + 2}`);
  return (
    `SELECT k.column1 AS entity, ${selectList(columns)} FROM (VALUES ${rows.join(', ')}) k ` +
    `CROSS JOIN ${table} t ON ${matches.join(' AND ')}`
  );
}

/** The columns of the table `t`. The unary `+` removes a declared type, by which dqlite's protocol would convert values. */
export function selectList(columns: readonly ReadColumn[]): string {
  const selected = columns.map(({ databaseName, type }, at) => {
    const column = `t.${quoteAlways(databaseName)}`;
    // Convert `jsonb` to text, because TypeORM's SQLite drivers store it as a blob.
    return `${type === 'jsonb' ? `json(${column})` : `+${column}`} AS c${at}`;
  });
  return selected.join(', ');
}

/** Converts the result of {@link selectRows} for `count` entities. */
export function toEntityRows(
  result: QueryResult<SqlRow> | undefined,
  columns: readonly ColumnMetadata[],
  count: number,
): EntityRows {
  const rows: EntityRows = Array.from({ length: count });
  for (const record of result?.records ?? [])
    rows[Number(record['entity'])] = toEntityRow(record, columns);
  return rows;
}

/** Converts a row of {@link selectList}. */
export function toEntityRow(record: SqlRow, columns: readonly ColumnMetadata[]): ObjectLiteral {
  return Object.fromEntries(
    columns.map(({ databaseName }, at) => [databaseName, record[`c${at}`]]),
  );
}

/** The distinct `columns`, preceded by the primary key columns that are properties of the entity. */
export function withKeyColumns(
  keys: readonly ColumnMetadata[],
  columns: readonly ColumnMetadata[],
): ColumnMetadata[] {
  return [...new Set([...keys.filter(({ isVirtual }) => !isVirtual), ...columns])];
}

/** Runs a write and the statements that follow it atomically. @returns one result for each, in order */
export async function queryAll(
  runner: QueryRunner,
  write: BuiltQuery,
  following: readonly BuiltQuery[] = [],
): Promise<[QueryResult<SqlRow>, ...QueryResult<SqlRow>[]]> {
  const call = following.length === 0 ? [...write, true] : [...write, true, following];
  const first: FollowedResult = await Reflect.apply(runner.query, runner, call);
  return [first, ...(first.following ?? [])];
}
