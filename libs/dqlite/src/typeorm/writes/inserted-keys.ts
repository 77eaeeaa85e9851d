/** Decides how to find a row again after an INSERT has written it. */
import type { EntityMetadata } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { parseCreateTable, rowidColumn } from '../../sql/create-table.js';
import { foldName } from '../../sql/sql-names.js';
import { isWord, type Token, tokens } from '../../sql/sql-tokens.js';
import type { SqlRow } from '../../engine/engine.js';
import { type BuiltQuery, LAST_ROWID } from './read-back.js';

/** The value that an INSERT writes to one column of one row. */
export interface InsertedValue {
  readonly sql: string;
  /** Only a `constant` is certain to have the same value in another statement. */
  readonly kind: 'constant' | 'null' | 'expression';
}

export type InsertedRow = ReadonlyMap<ColumnMetadata, InsertedValue>;

export interface RowKey {
  /**
   * How the row is identified:
   *
   * - `given`: by values in the statement.
   * - `increment`: by the last rowid, which SQLite generated.
   * - `rowid`: by the last rowid, because the key is the result of an expression.
   */
  readonly kind: 'given' | 'increment' | 'rowid';
  readonly names: readonly string[];
  /** SQL expressions, one for each name. */
  readonly values: readonly string[];
}

/**
 * @param conflictTarget for an upsert, the names of the columns in its ON CONFLICT clause
 * @returns undefined if only RETURNING can identify the row
 */
export function keyOf(
  row: InsertedRow,
  metadata: EntityMetadata,
  conflictTarget: readonly string[] | undefined,
): RowKey | undefined {
  if (conflictTarget !== undefined) {
    const target = conflictTarget.map((name) => metadata.findColumnWithDatabaseName(name));
    // NULL never conflicts, so such a row is always inserted.
    if (!target.some((column) => column && row.get(column)?.kind === 'null')) {
      return givenKey(row, target);
    }
  }
  const given = givenKey(row, metadata.primaryColumns);
  if (given !== undefined || metadata.withoutRowid === true) return given;
  const id = metadata.primaryColumns.find((it) => it.generationStrategy === 'increment');
  const kind = id === undefined || row.get(id)?.kind === 'expression' ? 'rowid' : 'increment';
  return { kind, names: [id?.databaseName ?? '_rowid_'], values: [LAST_ROWID] };
}

function givenKey(
  row: InsertedRow,
  columns: readonly (ColumnMetadata | undefined)[],
): RowKey | undefined {
  const names: string[] = [];
  const values: string[] = [];
  for (const column of columns) {
    const value = column && row.get(column);
    if (column === undefined || value?.kind !== 'constant') return undefined;
    names.push(column.databaseName);
    values.push(value.sql);
  }
  return names.length === 0 ? undefined : { kind: 'given', names, values };
}

/** Whether a value of the row may have a subquery of the table. */
export function readsTable(row: InsertedRow, table: string): boolean {
  const name = table.toUpperCase();
  return row
    .values()
    .some(({ sql }) => [...tokens(sql)].some(({ text }) => text.toUpperCase() === name));
}

/** The query that provides the input for {@link appendsRows}. */
export function schemaQuery(table: string): BuiltQuery {
  return [
    `SELECT type, tbl_name, sql FROM sqlite_master WHERE type = 'trigger' OR (type = 'table' AND name = ? COLLATE NOCASE)`,
    [table],
  ];
}

/**
 * Whether the rows with these keys become the last rows of the table, in their order. They may not if a row can be skipped
 * or sets its own rowid, or if a trigger inserts or deletes rows of the same table. A false negative only costs time.
 */
export function appendsRows(
  table: string,
  keys: readonly RowKey[],
  schema: readonly SqlRow[],
): boolean {
  const name = table.toUpperCase();
  const definition = schema.find(({ type }) => type === 'table');
  if (definition === undefined) return false;
  const words = tokensOf(definition);
  if (isWord(words[1], 'VIRTUAL') || hasWord(words, 'IGNORE', 'REPLACE')) return false;
  const rowid = rowidColumn(parseCreateTable(String(definition['sql'])));
  const isGenerated = ({ kind, names: [id = ''] }: RowKey): boolean =>
    kind === 'increment' ? foldName(id) === rowid : id === '_rowid_' && rowid === undefined;
  if (!keys.every(isGenerated)) return false;
  const triggers = schema.filter(({ type }) => type === 'trigger');
  const fired = triggers
    .filter((trigger) => String(trigger['tbl_name']).toUpperCase() === name)
    .map(tokensOf)
    .filter((all) =>
      isWord(
        all.find((it) => hasWord([it], 'INSERT', 'UPDATE', 'DELETE')),
        'INSERT',
      ),
    );
  if (fired.length === 0) return true;
  const skipsRows = (all: readonly Token[]): boolean =>
    all.some((token, at) => isWord(token, 'RAISE') && isWord(all[at + 2], 'IGNORE'));
  // One trigger can fire any other.
  return !fired.some(skipsRows) && !triggers.some((it) => addsOrDeletesRows(tokensOf(it), name));
}

function addsOrDeletesRows(all: readonly Token[], table: string): boolean {
  return all.some((token, at) => {
    const isTarget =
      isWord(token, 'INTO') || (isWord(token, 'FROM') && isWord(all[at - 1], 'DELETE'));
    const name = all[at + 1];
    if (!isTarget || name === undefined) return false;
    // SQLite also accepts a name in single quotes.
    return (name.kind === 'string' ? name.text.slice(1, -1) : name.text).toUpperCase() === table;
  });
}

function tokensOf({ sql }: SqlRow): Token[] {
  return [...tokens(String(sql))];
}

function hasWord(all: readonly Token[], ...words: string[]): boolean {
  return all.some((token) => words.some((word) => isWord(token, word)));
}
