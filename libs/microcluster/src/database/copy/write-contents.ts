/** Builds a database from its records, in the caller's transaction. */
import { splitStatements, statementHead } from '@microcluster/dqlite/internal';
import { badRequest } from '../../errors/microcluster-error.js';
import type { CallOptions, AnyConnection } from '../sql/any-connection.js';
import { foldName, quoteName } from '../sql/sql-literals.js';
import type { StoredValue } from '../sql/table-rows.js';
import { readAhead } from './read-ahead.js';
import {
  SEQUENCES,
  type ContentsRecord,
  type SchemaObject,
  type TableCounter,
  type TableRows,
  type TableValues,
} from './contents.js';
import { hasSequences, schemaObjects } from './read-contents.js';
import { createAsStored, ignoringChecks, unlockGeneratedColumns } from './stored-rows.js';
import { isVirtualTable } from './virtual-tables.js';

/** A number of parameters that every dqlite server accepts. */
const USUAL_PARAMETERS = 250;

/** How many tables and rows were written. */
export interface WrittenContents {
  readonly tables: number;
  readonly rows: number;
}

/**
 * Creates the objects and rows in `records`. Tables come first. Indexes, triggers and views come last, so that no
 * trigger fires for the copied rows. CHECK constraints are not evaluated. Foreign keys must be off on the connection.
 *
 * @param isWanted receives a table's name, and returns false to skip everything that belongs to that table
 * @throws MicroclusterError `BAD_REQUEST` for a record that no database could have produced, or the database's error
 */
export async function writeContents(
  connection: AnyConnection,
  records: AsyncIterable<ContentsRecord>,
  isWanted: (table: string) => boolean,
  options: CallOptions,
): Promise<WrittenContents> {
  let present = await tableNames(connection, options);
  const tables: string[] = [];
  const counters: TableCounter[] = [];
  const later: SchemaObject[] = [];
  const unlocked = new Map<string, () => Promise<void>>();
  let rows = 0;
  const run = (sql: string): Promise<unknown> => connection.run(sql, [], options);
  const write = async (record: TableValues | TableRows): Promise<void> => {
    const { table, columns } = record;
    if (!unlocked.has(table)) {
      unlocked.set(table, await unlockGeneratedColumns(connection, table, columns, options));
    }
    rows += await insertRows(connection, record, options);
  };
  await ignoringChecks(connection, options, async () => {
    for await (const record of readAhead(records)) {
      if (record.kind === 'header') await run(`PRAGMA ${record.name} = ${record.value}`);
      else if (!isWanted(record.table)) continue;
      else if (record.kind === 'counter') counters.push(record);
      else if (record.kind !== 'object') await write(record);
      else if (record.type !== 'table') later.push(record);
      else {
        // A shadow table already exists, because its virtual table has created it. Delete its initial rows.
        if (present.has(foldName(record.name))) await run(`DELETE FROM ${quoteName(record.name)}`);
        else await create(connection, record, options);
        if (isVirtualTable(record)) present = await tableNames(connection, options);
        tables.push(record.name);
      }
    }
  });
  for (const lock of [...unlocked.values()].toReversed()) await lock();
  await replaceCounters(connection, tables, counters, options);
  for (const object of later) await create(connection, object, options);
  return { tables: tables.length, rows };
}

/** Drops every table and view that `isWanted` accepts, including their indexes and triggers. */
export async function dropContents(
  connection: AnyConnection,
  isWanted: (table: string) => boolean,
  options: CallOptions,
): Promise<void> {
  const objects = (await schemaObjects(connection, options)).filter(({ table }) => isWanted(table));
  // Drop views first, because they may refer to tables. Dropping a virtual table also drops its shadow tables.
  const order = [
    ...objects.filter(({ type }) => type === 'view'),
    ...objects.filter(isVirtualTable),
    ...objects.filter((object) => object.type === 'table' && !isVirtualTable(object)),
  ];
  for (const { type, name } of order) {
    await connection.run(`DROP ${type} IF EXISTS ${quoteName(name)}`, [], options);
  }
}

/** Inserts the rows of one record, and returns their number. */
export async function insertRows(
  connection: AnyConnection,
  record: TableValues | TableRows,
  options: CallOptions,
): Promise<number> {
  const into = `INSERT INTO ${quoteName(record.table)} (${record.columns.map(quoteName).join(',')})`;
  for (const [values, parameters] of valueLists(connection, record)) {
    await connection.run(`${into} VALUES ${values}`, parameters, options);
  }
  return record.rows.length;
}

/**
 * Splits the rows of a record into lists that can follow VALUES. The lists have only a few different lengths, so that
 * prepared statements are reused.
 */
export function* valueLists(
  { usualParameters = USUAL_PARAMETERS }: AnyConnection,
  { kind, columns, rows }: TableValues | TableRows,
): Generator<[sql: string, parameters: StoredValue[]]> {
  if (kind === 'rows') {
    if (rows.length > 0) yield [rows.join(','), []];
    return;
  }
  const most = Math.max(1, Math.floor(usualParameters / columns.length));
  const tuple = `(${columns.map(() => '?').join(',')})`;
  for (let at = 0; at < rows.length;) {
    const left = rows.length - at;
    const count = left >= most ? most : 2 ** Math.floor(Math.log2(left));
    const parameters: StoredValue[] = [];
    for (const end = at + count; at < end; at += 1) parameters.push(...(rows[at] ?? []));
    yield [`${tuple},`.repeat(count - 1) + tuple, parameters];
  }
}

async function tableNames(connection: AnyConnection, options: CallOptions): Promise<Set<string>> {
  const objects = await schemaObjects(connection, options);
  return new Set(objects.filter(({ type }) => type === 'table').map(({ name }) => foldName(name)));
}

async function create(
  connection: AnyConnection,
  object: SchemaObject,
  options: CallOptions,
): Promise<void> {
  const { type, name, sql } = object;
  const [head, ...others] = splitStatements(sql).map(statementHead);
  const creates = head?.verb === 'CREATE' && head.action?.split(' ').includes(type.toUpperCase());
  const isOne = creates === true && others.length === 0;
  if (isOne) await createAsStored(connection, sql, options);
  // `isWanted` saw only the names in the record, so verify that the statement created exactly that object.
  if (!isOne || !(await isPresent(connection, object, options))) {
    const reason = `The statement for the ${type} "${name}" does not create that object`;
    throw badRequest(reason);
  }
}

async function isPresent(
  connection: AnyConnection,
  { type, name, table }: SchemaObject,
  options: CallOptions,
): Promise<boolean> {
  const { rows } = await connection.run(
    'SELECT count(*) FROM sqlite_master WHERE type = ? AND name = ? AND tbl_name = ? COLLATE NOCASE',
    [type, name, table],
    options,
  );
  return Number(rows[0]?.[0]) === 1;
}

/**
 * Sets `counters`, and deletes the other counters of `tables`. Inserting rows creates a counter even if the original
 * had none.
 */
export async function replaceCounters(
  connection: AnyConnection,
  tables: readonly string[],
  counters: readonly TableCounter[],
  options: CallOptions,
): Promise<void> {
  if (!(await hasSequences(connection, options))) return;
  for (const table of new Set([...tables, ...counters.map((counter) => counter.table)])) {
    await connection.run(`DELETE FROM ${SEQUENCES} WHERE name = ?`, [table], options);
  }
  for (const { table, value } of counters) {
    await connection.run(
      `INSERT INTO ${SEQUENCES} (name, seq) VALUES (?, CAST(? AS INTEGER))`,
      [table, value],
      options,
    );
  }
}
