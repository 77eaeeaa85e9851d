/**
 * Runs an INSERT and reads its rows back. A row is found by the key in the statement, or as one of the table's last rows
 * if SQLite has generated its rowid. If the schema makes that uncertain, each row is inserted and read separately.
 */
import type { EntityMetadata, QueryResult, QueryRunner } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { quoteAlways } from '../../sql/sql-names.js';
import type { SqlRow } from '../../engine/engine.js';
import { databaseErrorOf } from '../../errors/index.js';
import { disableLocalReads } from '../compat/schema-query-runner.js';
import {
  appendsRows,
  type InsertedRow,
  readsTable,
  type RowKey,
  schemaQuery,
} from './inserted-keys.js';
import {
  type BuiltQuery,
  type EntityRows,
  LAST_ROWID,
  queryAll,
  type RowSelection,
  selectList,
  selectRows,
  toEntityRow,
  toEntityRows,
} from './read-back.js';

const SQLITE_CONSTRAINT_FOREIGNKEY = 787;
/** In a table that has this rowid, SQLite generates random ones. */
const MAX_ROWID = 2n ** 63n - 1n;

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
  /** Builds the same statement for a subset of the rows, and appends `suffix`. */
  queryFor(rows: readonly InsertedRow[], suffix?: string): BuiltQuery;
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
  if (needsNoRead(insert)) {
    const write = await runner.query(...insert.query, true);
    const hasId = first.kind === 'increment' && write.affected === 1;
    return { write, rows: hasId ? [{ [first.names[0] ?? '']: write.raw }] : [] };
  }
  if (keys.length === 1) return insertRowByRow(runner, insert, keys);
  const generated = keys.filter(({ kind }) => kind !== 'given');
  if (generated.length === 0) return insertAtOnce(runner, insert, keys);
  // An upsert can update a row whose id it has just generated, which then seems to be a row with a given key.
  if (!insert.hasConflictClause) {
    const schema = schemaQuery(metadata.tableName);
    const isCertain = (result?: QueryResult): boolean =>
      appendsRows(metadata.tableName, generated, result?.records ?? []);
    disableLocalReads(runner);
    if (isCertain(await runner.query(...schema, true))) {
      // Query the schema again outside a transaction, because it may have changed since it was checked.
      const recheck = runner.isTransactionActive ? [] : [schema];
      const inserted = await insertAtOnce(runner, insert, keys, recheck);
      return inserted.checks.every(isCertain) ? inserted : { ...inserted, rows: [] };
    }
  }
  // Separate statements differ from one in two ways: a subquery sees the earlier rows, and a foreign key does not see the
  // later ones. In both cases, the one statement decides.
  if (!insert.rows.some((row) => readsTable(row, metadata.tableName))) {
    try {
      return await insertRowByRow(runner, insert, keys);
    } catch (error) {
      if (!isForeignKeyError(error)) throw error;
    }
  }
  return insertReturning(runner, insert, keys);
}

export function isForeignKeyError(error: unknown): boolean {
  return databaseErrorOf(error)?.sqliteCode === SQLITE_CONSTRAINT_FOREIGNKEY;
}

/** Whether only generated values are missing, and they are known without a read. TypeORM does not read them either. */
function needsNoRead(insert: BuiltInsert): boolean {
  const { columns, rows, keys, hasConflictClause, hasReturning } = insert;
  if (hasConflictClause || hasReturning) return false;
  const isLastRowid = keys.length === 1 && keys[0]?.kind === 'increment';
  return columns.every((column) =>
    column.generationStrategy === 'uuid'
      ? rows.every((row) => row.get(column)?.kind === 'constant')
      : column.generationStrategy === 'increment' && isLastRowid,
  );
}

/** @param checks queries to run in the same transaction */
async function insertAtOnce(
  runner: QueryRunner,
  insert: BuiltInsert,
  keys: readonly RowKey[],
  checks: readonly BuiltQuery[] = [],
): Promise<Inserted & { checks: QueryResult[] }> {
  const rowid = keys.find(({ kind }) => kind !== 'given')?.names[0];
  const extra = rowid === undefined ? [] : [{ databaseName: rowid, type: 'integer' } as const];
  const columns = [...insert.columns, ...extra];
  const given = keys.filter(({ kind }) => kind === 'given');
  const groups = [...Map.groupBy(given, ({ names }) => names.join()).values()];
  const reads = groups.map((group) => selectByKeys(insert, group, columns));
  if (rowid !== undefined) {
    const select = `SELECT ${selectList(columns)} FROM ${insert.table} t`;
    const has = (id: string | bigint): string =>
      `EXISTS (${select} WHERE t.${quoteAlways(rowid)} = ${id})`;
    const order = `ORDER BY t.${quoteAlways(rowid)} DESC LIMIT ${keys.length}`;
    reads.push([`${select} WHERE ${has(LAST_ROWID)} AND NOT ${has(MAX_ROWID)} ${order}`, []]);
  }
  const [write, ...results] = await queryAll(runner, insert.query, [...reads, ...checks]);
  const found = new Map<RowKey | undefined, SqlRow | undefined>();
  for (const [at, group] of groups.entries())
    for (const record of results[at]?.records ?? [])
      found.set(group[Number(record['entity'])], record);
  if (rowid !== undefined && found.size === given.length) {
    // A generated rowid exceeds all earlier ones, so only rows with given keys lie between the generated rows.
    const rowidOf = (record?: SqlRow): unknown => record?.[`c${insert.columns.length}`];
    const taken = new Set([...found.values()].map(rowidOf));
    const last = results[groups.length]?.records.filter((it) => !taken.has(rowidOf(it)));
    const generated = keys.filter(({ kind }) => kind !== 'given').toReversed();
    for (const [at, key] of generated.entries()) found.set(key, last?.[at]);
  }
  const rows = keys.map((key) => {
    const record = isIgnored(insert, key, write) ? undefined : found.get(key);
    return record && toEntityRow(record, insert.columns);
  });
  return { write, rows, checks: results.slice(reads.length) };
}

async function insertRowByRow(
  runner: QueryRunner,
  insert: BuiltInsert,
  keys: readonly RowKey[],
): Promise<Inserted> {
  const [first = insert.query, ...following] = keys.flatMap((key, at) => [
    keys.length === 1 ? insert.query : insert.queryFor(insert.rows.slice(at, at + 1)),
    selectByKeys(insert, [key]),
  ]);
  const results = await queryAll(runner, first, following);
  const writes = results.filter((_, at) => at % 2 === 0);
  const rows = keys.flatMap((key, at) => {
    const read = isIgnored(insert, key, writes[at]) ? undefined : results[2 * at + 1];
    return toEntityRows(read, insert.columns, 1);
  });
  if (keys.length === 1) return { write: results[0], rows };
  const records = writes.flatMap((write) => write.records);
  return { write: { raw: insert.hasReturning ? records : writes.at(-1)?.raw, records }, rows };
}

/**
 * For rows that only RETURNING can identify. It misses what AFTER triggers write, so rows with `keys` are also read. If the
 * server lacks RETURNING, the rows are stored but their entities are not completed.
 */
async function insertReturning(
  runner: QueryRunner,
  insert: BuiltInsert,
  keys: readonly RowKey[] = [],
): Promise<Inserted> {
  const names = insert.columns.map(({ databaseName }) => quoteAlways(databaseName));
  const query = insert.hasReturning
    ? insert.query
    : insert.queryFor(insert.rows, ` RETURNING ${names.join(', ')}`);
  try {
    const { write, rows } = await insertAtOnce(runner, { ...insert, query }, keys);
    const returned: EntityRows = write.records.length === keys.length ? write.records : [];
    const confirmed = keys.map(({ kind, names: [id = ''] }, at) => {
      const row = rows[at];
      return kind === 'given' || (row?.[id] ?? null) === returned[at]?.[id] ? row : undefined;
    });
    return { write, rows: confirmed };
  } catch (error) {
    if (insert.hasReturning || databaseErrorOf(error)?.code !== 'STATEMENT_REFUSED') throw error;
    return { write: await runner.query(...insert.query, true), rows: [] };
  }
}

function selectByKeys(
  insert: BuiltInsert,
  keys: readonly RowKey[],
  columns: RowSelection['columns'] = insert.columns,
): BuiltQuery {
  const [table, keyNames] = [insert.table, keys[0]?.names ?? []];
  return insert.bind(
    selectRows({ table, columns, keyNames, keys: keys.map(({ values }) => values) }),
  );
}

/**
 * After an ignored row, the last rowid belongs to an earlier statement. An INSERT into a view also reports no changes, but
 * an explicit key still finds its row.
 */
function isIgnored(insert: BuiltInsert, { kind }: RowKey, write: QueryResult | undefined): boolean {
  return write?.affected === 0 && (insert.hasConflictClause || kind !== 'given');
}
