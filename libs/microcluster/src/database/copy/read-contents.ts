/** Reads a database as records, in one transaction, which sees a single snapshot however long it takes. */
import { StoredText } from '@microcluster/dqlite';
import { z } from 'zod';
import type { CallOptions, AnyConnection } from '../sql/any-connection.js';
import {
  storedRowsQuery,
  tuplesQuery,
  type RowSelection,
  type StoredValue,
} from '../sql/table-rows.js';
import { copiedColumns, tableShape, type GeneratedValues } from '../sql/table-shape.js';
import {
  HEADER_FIELDS,
  SEQUENCES,
  type ContentsRecord,
  type HeaderField,
  type SchemaObject,
  type TableCounter,
  type TableRows,
  type TableValues,
} from './contents.js';
import { isVirtualTable, withShadowTablesInOrder } from './virtual-tables.js';

/**
 * The approximate size of a record of rows: small enough to hold in memory, and large enough to need few statements.
 */
const RECORD_BYTES = 512 * 1024;
/** The assumed size of a value that is neither text nor a blob. */
const VALUE_BYTES = 8;

const objectRow = z.tuple([
  z.enum(['table', 'index', 'trigger', 'view']),
  z.string(),
  z.string(),
  z.string(),
]);

/**
 * Yields each schema object in creation order, with each table followed by its rows and their rowids. The AUTOINCREMENT
 * counters and the header fields come last. Every copy of a database is built from these records.
 *
 * @param connection a connection on which the caller has begun a transaction
 */
export function readContents(
  connection: AnyConnection,
  options: CallOptions,
): AsyncGenerator<ContentsRecord, void, undefined> {
  return readRecords(connection, options, 'copied', (selection) =>
    readRows(connection, selection, options),
  );
}

/** Like {@link readContents}, but yields all rows as SQL literals, without generated columns. */
export function readContentsAsLiterals(
  connection: AnyConnection,
  options: CallOptions,
): AsyncGenerator<Exclude<ContentsRecord, TableValues>, void, undefined> {
  return readRecords(connection, options, 'computed', (selection) =>
    readLiterals(connection, selection, options),
  );
}

async function* readRecords<Rows>(
  connection: AnyConnection,
  options: CallOptions,
  generated: GeneratedValues,
  rowsOf: (selection: RowSelection) => AsyncIterable<Rows>,
): AsyncGenerator<SchemaObject | Rows | TableCounter | HeaderField, void, undefined> {
  for (const object of await schemaObjects(connection, options)) {
    yield object;
    // Skip a virtual table, which keeps its rows in its shadow tables.
    if (object.type !== 'table' || isVirtualTable(object)) continue;
    yield* rowsOf(await selectWholeTable(connection, object.name, generated, options));
  }
  yield* await readCounters(connection, options);
  yield* await readHeaderFields(connection, options);
}

/** Selects everything that a copy of `table` needs. */
export async function selectWholeTable(
  connection: AnyConnection,
  table: string,
  generated: GeneratedValues,
  options: CallOptions,
): Promise<RowSelection> {
  const shape = await tableShape(connection, table, options);
  return { table, columns: copiedColumns(shape, generated), rowid: shape.rowid };
}

/** The objects that have a CREATE statement, in creation order. */
export async function schemaObjects(
  connection: AnyConnection,
  options: CallOptions,
): Promise<SchemaObject[]> {
  return parseSchemaObjects((await connection.run(SCHEMA_QUERY, [], options)).rows);
}

export const SCHEMA_QUERY = `SELECT type, name, tbl_name, sql FROM sqlite_master
  WHERE name NOT LIKE 'sqlite~_%' ESCAPE '~' AND sql IS NOT NULL ORDER BY rowid`;

/** @param rows the result of {@link SCHEMA_QUERY} */
export function parseSchemaObjects(rows: readonly unknown[]): SchemaObject[] {
  const objects = rows.map((row): SchemaObject => {
    const [type, name, table, sql] = objectRow.parse(row);
    return { kind: 'object', type, name, table, sql };
  });
  return withShadowTablesInOrder(objects);
}

/** Whether the database has the table of AUTOINCREMENT counters. */
export async function hasSequences(
  connection: AnyConnection,
  options: CallOptions,
): Promise<boolean> {
  const { rows } = await connection.run(
    `SELECT count(*) FROM sqlite_master WHERE name = '${SEQUENCES}'`,
    [],
    options,
  );
  return Number(rows[0]?.[0]) > 0;
}

/** Yields the selected columns of all rows: as values, or as literals if there are too many columns for that. */
export async function* readRows(
  connection: AnyConnection,
  selection: RowSelection,
  options: CallOptions,
): AsyncGenerator<TableValues | TableRows, void, undefined> {
  const query = storedRowsQuery(selection);
  if (query === undefined) {
    yield* readLiterals(connection, selection, options);
    return;
  }
  const { table, columns } = selection;
  const stored = connection.stream(query.sql, [], options);
  for await (const rows of inRecords(stored, query.convert, bytesOf)) {
    yield { kind: 'values', table, columns, rows };
  }
}

async function* readLiterals(
  connection: AnyConnection,
  selection: RowSelection,
  options: CallOptions,
): AsyncGenerator<TableRows, void, undefined> {
  const { table, columns, rowid } = selection;
  const hasImplicitRowid = rowid?.isImplicit === true;
  const query = tuplesQuery(selection);
  const tuples = connection.stream(query.sql, [], options);
  for await (const rows of inRecords(tuples, query.convert, ({ length }) => length)) {
    yield { kind: 'rows', table, columns, hasImplicitRowid, rows };
  }
}

type Row = Readonly<Record<string, unknown>>;

async function* inRecords<Item>(
  rows: AsyncIterable<Row>,
  itemOf: (row: Row) => Item,
  sizeOf: (item: Item) => number,
): AsyncGenerator<Item[], void, undefined> {
  let items: Item[] = [];
  let size = 0;
  for await (const row of rows) {
    const item = itemOf(row);
    items.push(item);
    size += sizeOf(item);
    if (size < RECORD_BYTES) continue;
    yield items;
    items = [];
    size = 0;
  }
  if (items.length > 0) yield items;
}

function bytesOf(row: readonly StoredValue[]): number {
  let size = 0;
  for (const value of row) {
    if (value instanceof StoredText) size += value.bytes.byteLength;
    else size += Buffer.isBuffer(value) ? value.length : VALUE_BYTES;
  }
  return size;
}

/** The AUTOINCREMENT counters. SQLite reads a counter as an integer, whatever storage class an UPDATE has given it. */
export async function readCounters(
  connection: AnyConnection,
  options: CallOptions,
): Promise<TableCounter[]> {
  if (!(await hasSequences(connection, options))) return [];
  const { rows } = await connection.run(
    `SELECT name, CAST(CAST(seq AS INTEGER) AS TEXT) FROM ${SEQUENCES} WHERE seq IS NOT NULL ORDER BY rowid`,
    [],
    options,
  );
  return rows.map(([table, value]) => ({
    kind: 'counter',
    table: String(table),
    value: String(value),
  }));
}

export async function readHeaderFields(
  connection: AnyConnection,
  options: CallOptions,
): Promise<HeaderField[]> {
  const fields: HeaderField[] = [];
  for (const name of HEADER_FIELDS) {
    const { rows } = await connection.run(`PRAGMA ${name}`, [], options);
    fields.push({ kind: 'header', name, value: Number(rows[0]?.[0]) });
  }
  return fields;
}
