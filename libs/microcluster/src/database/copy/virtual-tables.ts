/** Virtual tables, and the shadow tables in which SQLite's modules store their data. */
import { sqlTokens } from '@microcluster/dqlite/internal';
import { foldName } from '../sql/sql-literals.js';
import type { SchemaObject } from './contents.js';

const FTS3 = ['content', 'segments', 'segdir', 'docsize', 'stat'];
const RTREE = ['node', 'parent', 'rowid'];

/** The suffixes of each module's shadow tables. `PRAGMA table_list` would need SQLite 3.37. */
const SHADOW_SUFFIXES: ReadonlyMap<string, readonly string[]> = new Map([
  ['fts3', FTS3],
  ['fts4', FTS3],
  ['fts5', ['content', 'data', 'idx', 'docsize', 'config']],
  ['rtree', RTREE],
  ['rtree_i32', RTREE],
  ['geopoly', RTREE],
]);

export function isVirtualTable({ sql }: SchemaObject): boolean {
  return /^CREATE VIRTUAL TABLE\b/i.test(sql);
}

/** The shadow tables of `table` among `objects`. Empty unless it is a virtual table. */
export function shadowTablesOf(
  table: SchemaObject,
  objects: readonly SchemaObject[],
): SchemaObject[] {
  if (!isVirtualTable(table)) return [];
  const words = [...sqlTokens(table.sql)].map(({ text }) => foldName(text));
  // SQLite stores the statement as CREATE VIRTUAL TABLE name USING module.
  const suffixes = SHADOW_SUFFIXES.get(words[5] ?? '') ?? [];
  // If the table has a content option, a table with that suffix belongs to the application.
  const hasContentOption = words.some((word, at) => word === 'content' && words[at + 1] === '=');
  const names = suffixes
    .filter((suffix) => suffix !== 'content' || !hasContentOption)
    .map((suffix) => `${foldName(table.name)}_${suffix}`);
  return objects.filter(({ type, name }) => type === 'table' && names.includes(foldName(name)));
}

/**
 * Moves each shadow table directly after its virtual table, which creates it. VACUUM reorders a schema so that shadow
 * tables come first.
 */
export function withShadowTablesInOrder(objects: readonly SchemaObject[]): SchemaObject[] {
  const groups = objects.map((object) => ({ object, shadows: shadowTablesOf(object, objects) }));
  const moved = new Set(groups.flatMap(({ shadows }) => shadows));
  return groups.flatMap(({ object, shadows }) => (moved.has(object) ? [] : [object, ...shadows]));
}
