/**
 * The triggers that log an evicted row: one that REPLACE deletes because it conflicts with the written row. SQLite runs
 * no delete trigger for it. See "Evictions" in DESIGN.md.
 */
import type { SchemaUpdate } from '@microcluster/nest';
import { foldName, keySql, quoteName, quoteText } from './row-keys.js';
import { LOG, readTables, triggerName, type Query, type StoredTable } from './triggers.js';
import { readUniqueKeys, type KeyPart, type TableKeys, type UniqueKey } from './unique-keys.js';

export const CONFLICTS_TABLE = 'cluster_conflicts';
const IS_OWN = `type = 'trigger' AND name GLOB '${CONFLICTS_TABLE}_*'`;
/** Lists these triggers and all unique indexes. A restore accepts an object that reads the schema only if its text never changes. */
const SCHEMA_VIEW = 'cluster_conflict_schema';
/** The first values of the primary key, with which a trigger finds the row again. */
const KEY_COLUMNS = ['key1', 'key2', 'key3', 'key4'];
/** How many earlier conflicts of a table stay. They may belong to a write whose triggers are still running. */
const KEPT_CONFLICTS = 8;

type Event = 'insert' | 'update';

/**
 * Holds the rows with which the last writes have conflicted. An entry without `row_key` holds an event in `key1`, and the
 * table's expected number of rows in `key2`. Like the log, the table has no constraints that a trigger could violate.
 */
export const createConflicts: SchemaUpdate = async (sql) => {
  await sql.execute(
    `CREATE TABLE ${CONFLICTS_TABLE} (id INTEGER PRIMARY KEY, source TEXT, row_key TEXT, ${KEY_COLUMNS.join(', ')})`,
  );
  await sql.execute(`CREATE VIEW ${SCHEMA_VIEW} AS SELECT rowid AS position, type, tbl_name FROM sqlite_master
  WHERE ${IS_OWN} OR sql GLOB 'CREATE UNIQUE *'`);
};

const STORED = `SELECT sql, ${hasNewerIndex('stored.tbl_name')} AS isOutdated FROM sqlite_master AS stored WHERE ${IS_OWN}`;

interface StoredTrigger {
  readonly sql: string;
  readonly isOutdated: 0 | 1;
}

/** The statements that remove all these triggers. */
export async function planRemoval(query: Query): Promise<string[]> {
  const rows = (await query(`SELECT name FROM sqlite_master WHERE ${IS_OWN}`, [])) as {
    name: string;
  }[];
  return rows.map(({ name }) => `DROP TRIGGER ${quoteName(name)}`);
}

/** The statements that fit the triggers to the watched tables and their unique keys. There are none if they fit. */
export async function planUpdate(query: Query): Promise<string[]> {
  const wanted: string[] = [];
  for (const table of (await readTables(query)).values()) {
    if (table.key.length === 0 || !(triggerName(table.name, 'delete') in table.triggers)) continue;
    const keys = await readUniqueKeys(query, table);
    wanted.push(...triggersOf(table, keys, 'insert'), ...triggersOf(table, keys, 'update'));
  }
  const stored = (await query(STORED, [])) as StoredTrigger[];
  const fits =
    stored.length === wanted.length &&
    stored.every(({ sql, isOutdated }) => !isOutdated && wanted.includes(sql));
  if (fits) return [];
  return [...(await planRemoval(query)), `DELETE FROM ${CONFLICTS_TABLE}`, ...wanted];
}

/** Whether the row `t` has the primary key `values`, or begins with them. */
export function hasKey({ parts }: UniqueKey, values: readonly string[]): string {
  return parts
    .slice(0, values.length)
    .map(({ sql, collation }, at) => `t.${sql} IS ${values[at]} COLLATE ${quoteName(collation)}`)
    .join(' AND ');
}

/** The first trigger remembers the rows that conflict with the write. The second one logs those that are gone. */
function triggersOf(table: StoredTable, { primary, all }: TableKeys, event: Event): string[] {
  const source = foldName(table.name);
  const create = (time: string, conditions: string[], statements: string[]): string =>
    `CREATE TRIGGER ${quoteName(`${CONFLICTS_TABLE}_${source}_${time}_${event}`)} ${`${time} ${event}`.toUpperCase()} ON ${quoteName(table.name)}
  WHEN ${conditions.join('\n    OR ')}
  BEGIN\n${statements.map((statement) => `    ${statement};\n`).join('')}  END`;
  const rows = `${quoteName(table.name)} AS t`;
  const count = `(SELECT count(*) FROM ${quoteName(table.name)})`;
  const entries = `${CONFLICTS_TABLE} WHERE source = ${quoteText(source)}`;
  const isCount = `row_key IS NULL AND key1 = '${event}'`;
  const parts = primary.parts.slice(0, KEY_COLUMNS.length);
  const columns = KEY_COLUMNS.slice(0, parts.length);

  // Sort the conflicts, because a restore can change the order of the indexes.
  const conflicts = all.map((key) => `${rows} WHERE ${isConflict(table, key, event)}`).toSorted();
  const isUnpredictable = [
    ...unknownValues(primary, all, event),
    hasNewerIndex(quoteText(table.name)),
  ].join(' OR ');
  const newKey = primary.parts.map(({ sql }) => `new.${sql}`);
  const added = `(NOT EXISTS (SELECT 1 FROM ${rows} WHERE ${hasKey(primary, newKey)} AND ${isOwnRow(table, event)}))`;
  const before = create(
    'before',
    [
      ...conflicts.map((conflict) => `EXISTS (SELECT 1 FROM ${conflict})`),
      isUnpredictable,
      `EXISTS (SELECT 1 FROM ${entries} AND ${isCount})`,
    ],
    [
      `DELETE FROM ${entries} AND (${isCount} OR id <= (SELECT id FROM ${entries} ORDER BY id DESC LIMIT 1 OFFSET ${KEPT_CONFLICTS}))`,
      ...conflicts.map(
        (conflict) => `INSERT INTO ${CONFLICTS_TABLE} (source, row_key, ${columns.join(', ')})
      SELECT ${quoteText(source)}, ${keySql('t', table.key)}, ${parts.map(({ sql }) => `t.${sql}`).join(', ')} FROM ${conflict}`,
      ),
      `INSERT INTO ${CONFLICTS_TABLE} (source, key1, key2)
      SELECT ${quoteText(source)}, '${event}', ${event === 'insert' ? `${count} + ${added}` : count} WHERE ${isUnpredictable}`,
    ],
  );

  const storedKey = columns.map((column) => `${CONFLICTS_TABLE}.${column}`);
  const isGone = `row_key IS NOT NULL AND NOT EXISTS (SELECT 1 FROM ${rows}
      WHERE ${hasKey(primary, storedKey)} AND ${keySql('t', table.key)} = ${CONFLICTS_TABLE}.row_key)`;
  const refusal = `This statement would replace a row of the watched table ${quoteName(table.name)} without logging it. Delete that row first, or use upsert() or ON CONFLICT DO UPDATE`;
  const after = create(
    'after',
    [`EXISTS (SELECT 1 FROM ${entries} AND (${isCount} OR ${isGone}))`],
    [
      `SELECT RAISE(ABORT, ${quoteText(refusal)}) FROM ${entries} AND ${isCount} AND key2 > ${count}`,
      `INSERT INTO ${LOG} (source, row_key) SELECT DISTINCT source, row_key FROM ${entries} AND ${isGone}`,
      `DELETE FROM ${entries} AND (${isCount} OR ${isGone})`,
    ],
  );
  return [before, after];
}

/** Whether `t` is another row with the new row's values in `key`. It may also hold for a row that is not evicted. */
function isConflict(table: StoredTable, key: UniqueKey, event: Event): string {
  const changes = key.columns
    .map(({ name }) => quoteName(name))
    .map((column) => `old.${column} IS NOT new.${column} COLLATE BINARY`);
  return [
    ...(event === 'update' && changes.length > 0 ? [`(${changes.join(' OR ')})`] : []),
    ...key.parts.map(
      (part) => `(${part.sql}) COLLATE ${quoteName(part.collation)} = ${newValue(table, part)}`,
    ),
    ...(key.where === undefined ? [] : [`(${key.where})`]),
    `NOT ${isOwnRow(table, event)}`,
  ].join(' AND ');
}

/** Whether `t` has the key that the write itself logs. Before an insert, a rowid that SQLite has yet to choose is -1. */
function isOwnRow({ key }: StoredTable, event: Event): string {
  const own = event === 'insert' ? `nullif(${keySql('new', key)}, '-1')` : keySql('old', key);
  return `(${keySql('t', key)} IS ${own})`;
}

/** A column of `new` has no affinity, which an expression may depend on. A subquery takes that of its last SELECT. */
function newValue(table: StoredTable, { sql, operands }: KeyPart): string {
  if (operands === undefined) return `new.${sql}`;
  const values = operands.map(({ name, collation }) => {
    const column = quoteName(name);
    return `(SELECT new.${column} UNION ALL SELECT ${column} FROM ${quoteName(table.name)} WHERE 0) COLLATE ${quoteName(collation)} AS ${column}`;
  });
  return `(SELECT ${sql} FROM (SELECT ${values.join(', ') || 'NULL'}))`;
}

/** The conditions under which SQLite stores other values in a unique key than a BEFORE trigger sees. */
function unknownValues(primary: UniqueKey, all: readonly UniqueKey[], event: Event): string[] {
  const defaults = all.flatMap(({ columns }) => columns.filter((it) => it.replacesNull));
  const usesNewRowid = event === 'insert' && all.some((key) => key.isDerivedFromRowid);
  return [
    ...new Set(defaults.map(({ name }) => `new.${quoteName(name)} IS NULL`).toSorted()),
    ...(usesNewRowid ? [`new.${primary.parts[0]?.sql} = -1`] : []),
  ];
}

/**
 * Whether the table has a unique index that is newer than the triggers. The triggers of all tables are created together,
 * so this usually reads only the last object of the schema.
 */
function hasNewerIndex(table: string): string {
  return `(SELECT type = 'index' FROM ${SCHEMA_VIEW}
      WHERE type = 'trigger' OR tbl_name = ${table} COLLATE NOCASE ORDER BY position DESC LIMIT 1)`;
}
