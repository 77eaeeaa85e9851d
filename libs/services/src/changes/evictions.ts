/**
 * Handles evicted rows: those that REPLACE deletes because they conflict with the written row. SQLite runs no delete
 * trigger for them. See "Evictions" in DESIGN.md.
 */
import type { SqlExecutor } from '@microcluster/nest';
import { foldName, keySql, quoteName, quoteText } from './row-keys.js';
import { isTriggerOn, LOG, type Query, type StoredTable } from './triggers.js';

const PREFIX = 'cluster_evictions';

/** A unique index in which a row can conflict with one that has another primary key. */
interface UniqueIndex {
  readonly name: string;
  readonly isPartial: 0 | 1;
  /** The name of an expression is null. */
  readonly parts: [column: string | null, collation: string][];
}

interface Definition {
  readonly type: 'table' | 'trigger';
  readonly table: string;
  readonly sql: string;
}

/** The feature's option `replaceRefusals`. */
export async function replaceRefusals(sql: SqlExecutor): Promise<Map<string, string | undefined>> {
  const query = sql.query.bind(sql);
  const watched = await query(
    `SELECT name, EXISTS (SELECT 1 FROM ${uniqueIndexes('t.name')}) AS canEvict
      FROM (SELECT DISTINCT tbl_name AS name FROM sqlite_master WHERE ${isTriggerOn('tbl_name')} AND tbl_name <> '${LOG}') AS t`,
  );
  const refusals = new Map<string, string | undefined>();
  for (const { name, canEvict } of watched as { name: string; canEvict: 0 | 1 }[]) {
    if (!refusals.has(name)) refusals.set(name, undefined);
    if (!canEvict) continue;
    const reason =
      `it can delete a row of the watched table ${quoteName(name)} through a unique index, and that row would never be ` +
      'reconciled. Use upsert() or ON CONFLICT DO UPDATE, or delete the row first';
    for (const table of (await readEvictions(query, name)).writers) refusals.set(table, reason);
  }
  return refusals;
}

export async function dropEvictionTriggers(sql: SqlExecutor): Promise<void> {
  const own = `SELECT name FROM sqlite_master WHERE type = 'trigger' AND name GLOB '${PREFIX}_*'`;
  for (const { name } of await sql.query(own))
    await sql.execute(`DROP TRIGGER ${quoteName(String(name))}`);
}

/** Logs the rows that conflict with a write, if the schema itself can make that write replace them. */
export async function createEvictionTriggers(sql: SqlExecutor, table: StoredTable): Promise<void> {
  const { isReplacing, indexes } = await readEvictions(sql.query.bind(sql), table.name);
  const source = foldName(table.name);
  if (!isReplacing || !indexes.some(isPlain)) return;
  for (const event of ['insert', 'update']) {
    const ownKey = keySql(event === 'insert' ? 'new' : 'old', table.key);
    const inserts = indexes.filter(isPlain).map(({ parts }) => {
      const conflicts = parts.map(([column, collation]) => {
        const name = quoteName(column ?? '');
        return `t.${name} = new.${name} COLLATE ${quoteName(collation)}`;
      });
      return `INSERT INTO ${LOG} (source, row_key) SELECT ${quoteText(source)}, ${keySql('t', table.key)}
        FROM ${quoteName(table.name)} AS t WHERE ${conflicts.join(' AND ')} AND ${keySql('t', table.key)} <> ${ownKey};`;
    });
    await sql.execute(`CREATE TRIGGER ${quoteName(`${PREFIX}_${source}_${event}`)}
      BEFORE ${event.toUpperCase()} ON ${quoteName(table.name)} BEGIN ${inserts.toSorted().join(' ')} END`);
  }
}

/** Describes the evictions that the schema can cause, and that {@link createEvictionTriggers} cannot log. */
export async function evictionProblem(
  query: Query,
  table: StoredTable,
): Promise<string | undefined> {
  const { isReplacing, indexes } = await readEvictions(query, table.name);
  const index = indexes.find((it) => !isPlain(it));
  if (!isReplacing || index === undefined) return undefined;
  return (
    `A trigger or an ON CONFLICT REPLACE clause can replace rows of the watched table ${quoteName(table.name)} through ` +
    `its index ${quoteName(index.name)}, and those would never be reconciled. Use ON CONFLICT DO UPDATE instead`
  );
}

function isPlain({ isPartial, parts }: UniqueIndex): boolean {
  return !isPartial && parts.every(([column]) => column !== null);
}

function uniqueIndexes(table: string): string {
  return `pragma_index_list(${table}) AS list WHERE list."unique" AND (list.origin <> 'pk'
    OR EXISTS (SELECT 1 FROM pragma_index_xinfo(list.name) WHERE coll <> 'BINARY' COLLATE NOCASE))`;
}

/** @returns the table's `writers`, and whether the schema itself selects REPLACE for one of them */
async function readEvictions(
  query: Query,
  table: string,
): Promise<{ indexes: UniqueIndex[]; writers: string[]; isReplacing: boolean }> {
  const rows = (await query(
    `SELECT list.name, list.partial AS isPartial,
       (SELECT json_group_array(json_array(name, coll)) FROM pragma_index_xinfo(list.name) WHERE key) AS parts
     FROM ${uniqueIndexes('?')}`,
    [table],
  )) as (Omit<UniqueIndex, 'parts'> & { parts: string })[];
  const indexes = rows.map((it): UniqueIndex => ({ ...it, parts: JSON.parse(it.parts) }));
  const definitions = (await query(
    `SELECT type, tbl_name AS "table", sql FROM sqlite_master
      WHERE (type = 'trigger' AND name NOT GLOB 'cluster_*') OR (type = 'table' AND name = ?)`,
    [table],
  )) as Definition[];
  const writers = findWriters(table, indexes, definitions);
  const has = (type: Definition['type'], pattern: string): boolean =>
    definitions.some((it) => it.type === type && new RegExp(pattern, 'i').test(it.sql));
  const replace = String.raw`\bREPLACE(\s+INTO)?`;
  const isReplacing =
    has('table', String.raw`\bCONFLICT\s+REPLACE\b`) ||
    writers.some((it) => has('trigger', replace + namePattern(it)));
  return { indexes, writers, isReplacing };
}

/** Returns `table`, and the tables whose triggers write to its indexes. A trigger inherits its statement's REPLACE. */
function findWriters(table: string, indexes: UniqueIndex[], definitions: Definition[]): string[] {
  const columns = indexes.flatMap(({ parts }) => parts.map(([name]) => namePattern(name ?? '')));
  const setsKey = indexes.every(isPlain) ? `((?!WHERE)[^;])*(${columns.join('|')})` : '';
  const writers = [table];
  for (const writer of writers) {
    const update = String.raw`UPDATE(\s+OR\s+\w+)?${namePattern(writer)}${writer === table ? setsKey : ''}`;
    const writes = new RegExp(String.raw`\b(INTO${namePattern(writer)}|${update})`, 'i');
    for (const it of definitions) {
      const isNew = !writers.some((name) => foldName(name) === foldName(it.table));
      if (isNew && writes.test(it.sql)) writers.push(it.table);
    }
  }
  return writers;
}

function namePattern(name: string): string {
  return String.raw`\s*["'\x60[]?(?<![\w$])${RegExp.escape(name)}(?![\w$])`;
}
