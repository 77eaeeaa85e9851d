/** The schema of a database at one moment, in the form that `breakingChanges()` compares. */
import { type Nodes, following, is, itemsOf, parseSql } from '@microcluster/dqlite/internal';
import { z } from 'zod';
import type { SchemaObject } from '../../copy/contents.js';
import { isVirtualTable, shadowTablesOf } from '../../copy/virtual-tables.js';
import { differOnlyInQuotes, normalize } from '../../sql/sql-comparison.js';
import { foldName } from '../../sql/sql-literals.js';
import {
  keyParts,
  tableDefinition,
  withStrings,
  type TableDefinition,
  type UniqueKey,
} from './table-definition.js';

/** A schema object other than an ordinary table. */
export interface Definition {
  readonly type: 'index' | 'trigger' | 'view' | 'virtual table';
  readonly name: string;
  /** The key of the table or view to which an index or a trigger belongs. */
  readonly table: string;
  readonly isUnique: boolean;
  /** The CREATE statement after the object's name. */
  readonly nodes: Nodes;
  readonly sql: string;
}

export interface Table extends TableDefinition {
  readonly name: string;
  /** The name in lower case. */
  readonly key: string;
  readonly indexes: readonly Definition[];
  readonly triggers: readonly Definition[];
  /** The CREATE statements of the table, its indexes and its triggers. */
  readonly source: string;
}

export interface SchemaSnapshot {
  readonly tables: ReadonlyMap<string, Table>;
  /** By type and name, because a trigger can have the name of another object. */
  readonly definitions: ReadonlyMap<string, Definition>;
}

/** A query runner, or the executor of a migration function. */
export interface Queryable {
  query(sql: string): Promise<unknown>;
}

const objectRows = z.array(
  z.object({
    type: z.enum(['table', 'index', 'trigger', 'view']),
    name: z.string(),
    table: z.string(),
    sql: z.string(),
  }),
);

/**
 * Reads the schema with one statement. It leaves out SQLite's own tables and the shadow tables of virtual tables.
 *
 * @param previous an earlier snapshot. The result shares its unchanged tables and definitions, which are not parsed again.
 */
export async function readSchemaSnapshot(
  db: Queryable,
  previous?: SchemaSnapshot,
): Promise<SchemaSnapshot> {
  const rows = await db.query(
    `SELECT type, name, tbl_name AS "table", sql FROM sqlite_master WHERE name NOT GLOB 'sqlite_*' ORDER BY name`,
  );
  return snapshotOf(parseObjects(rows), previous);
}

/** @param rows those of `sqlite_master`, with `tbl_name` as `table` */
export function parseObjects(rows: unknown): SchemaObject[] {
  return objectRows.parse(rows).map((row) => ({ kind: 'object', ...row }));
}

export function snapshotOf(
  objects: readonly SchemaObject[],
  previous?: SchemaSnapshot,
): SchemaSnapshot {
  const shadows = new Set(objects.flatMap((object) => shadowTablesOf(object, objects)));
  const definitions = objects
    .filter((object) => !isOrdinaryTable(object))
    .map((object) => toDefinition(object, previous));
  const byTable = Map.groupBy(definitions, ({ table }) => table);
  const tables = objects
    .filter((object) => isOrdinaryTable(object) && !shadows.has(object))
    .map((object) => toTable(object, byTable.get(foldName(object.name)) ?? [], previous));
  return {
    tables: new Map(tables.map((table) => [table.key, table])),
    definitions: new Map(definitions.map((it) => [idOf(it.type, it.name), it])),
  };
}

/** The indexed columns or expressions, and the condition of a partial index. */
export function indexKey({ nodes }: Definition): Pick<UniqueKey, 'parts' | 'where'> {
  return { parts: keyParts(itemsOf(nodes[2])), where: following(nodes, 'WHERE') };
}

export function isSameDefinition(one: Definition, other: Definition): boolean {
  if (one === other || identify(one) === identify(other)) return true;
  return one.isUnique === other.isUnique && differOnlyInQuotes(one.nodes, other.nodes);
}

function identify(definition: Definition): string {
  if (definition.type !== 'index') return normalize(definition.nodes);
  const { parts, where } = indexKey(definition);
  return JSON.stringify([definition.table, definition.isUnique, [...parts, where].map(normalize)]);
}

function isOrdinaryTable(object: SchemaObject): boolean {
  return object.type === 'table' && !isVirtualTable(object);
}

function idOf(type: string, name: string): string {
  return `${type} ${foldName(name)}`;
}

function toDefinition(
  { type, name, table, sql }: SchemaObject,
  previous: SchemaSnapshot | undefined,
): Definition {
  const known = previous?.definitions.get(idOf(type, name));
  if (known?.sql === sql) return known;
  // SQLite stores the statement without IF NOT EXISTS and without the name of the database.
  const nodes = parseSql(sql);
  return {
    type: type === 'table' ? 'virtual table' : type,
    name,
    table: foldName(table),
    isUnique: is(nodes[1], 'UNIQUE'),
    nodes: following(nodes, type.toUpperCase()).slice(1),
    sql,
  };
}

function toTable(
  { name, sql }: SchemaObject,
  own: readonly Definition[],
  previous: SchemaSnapshot | undefined,
): Table {
  const key = foldName(name);
  const source = [sql, ...own.map((definition) => definition.sql)].join(';');
  const known = previous?.tables.get(key);
  if (known?.source === source) return known;
  const parsed = tableDefinition(sql);
  const indexes = own.filter(({ type }) => type === 'index');
  const uniqueIndexes = indexes
    .filter(({ isUnique }) => isUnique)
    .map((it) => {
      const { parts, where } = indexKey(it);
      return {
        parts: parts.map((part) => withStrings(part, parsed.columns)),
        where: withStrings(where, parsed.columns),
        onConflict: 'ABORT',
        isPrimary: false,
        index: it.name,
      };
    });
  return {
    ...parsed,
    name,
    key,
    source,
    indexes,
    triggers: own.filter(({ type }) => type === 'trigger'),
    uniqueKeys: [...parsed.uniqueKeys, ...uniqueIndexes],
  };
}
