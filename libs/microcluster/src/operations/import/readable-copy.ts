/** Makes a file readable whose application registers its own collations or functions, as Android does with `LOCALIZED`. */
import {
  flatten,
  is,
  nameOf,
  parseCreateTable,
  parseSql,
  type Nodes,
} from '@microcluster/dqlite/internal';
import type { SchemaObject } from '../../database/copy/contents.js';
import { isVirtualTable } from '../../database/copy/virtual-tables.js';
import type { AnyConnection, CallOptions } from '../../database/sql/any-connection.js';

const BUILT_IN = /^(?:BINARY|NOCASE|RTRIM)$/i;

/**
 * Replaces unknown collations by `BINARY` in the daemon's private copy. SQLite could otherwise neither check such a
 * table nor scan its indexes. The import only scans, so the order of an index does not matter.
 *
 * @param check runs while virtual columns are NULL. They store nothing, and their functions may be missing.
 */
export async function makeReadable(
  copy: AnyConnection,
  schema: readonly SchemaObject[],
  limits: CallOptions,
  check: () => Promise<void>,
): Promise<void> {
  const stored = schema.filter(
    (it) => it.type === 'index' || (it.type === 'table' && !isVirtualTable(it)),
  );
  const readable = stored.map((it) => ({ ...it, sql: withBuiltInCollations(it.sql) }));
  const checkable = readable.map((it) =>
    it.type === 'table' ? { ...it, sql: withoutVirtualValues(it.sql) } : it,
  );
  // Never commit, because the engine would reject a schema that does not match the indexes.
  await copy.begin('immediate', limits);
  await redefine(copy, stored, checkable, limits);
  await check();
  await redefine(copy, checkable, readable, limits);
}

/** @param after the objects of `before`, in the same order */
async function redefine(
  copy: AnyConnection,
  before: readonly SchemaObject[],
  after: readonly SchemaObject[],
  limits: CallOptions,
): Promise<void> {
  const changed = after.filter(({ sql }, at) => sql !== before[at]?.sql);
  if (changed.length === 0) return;
  await copy.run('PRAGMA writable_schema = ON', [], limits);
  for (const { type, name, sql } of changed) {
    await copy.run(
      'UPDATE sqlite_master SET sql = ? WHERE type = ? AND name = ?',
      [sql, type, name],
      limits,
    );
  }
  await copy.run('PRAGMA writable_schema = RESET', [], limits);
}

function withBuiltInCollations(sql: string): string {
  const names = flatten(parseSql(sql)).filter(
    (node, at, all) => is(all[at - 1], 'COLLATE') && !BUILT_IN.test(nameOf(node)),
  );
  return replaced(sql, names, 'BINARY');
}

function withoutVirtualValues(sql: string): string {
  const expressions = parseCreateTable(sql)
    .constraints.filter((it) => it.kind === 'expression' && !it.isStored)
    .flatMap(({ nodes }) => nodes.filter(({ kind }) => kind === 'group'));
  return replaced(sql, expressions, '(NULL)');
}

function replaced(sql: string, nodes: Nodes, replacement: string): string {
  return nodes.reduceRight(
    (text, { start, end }) => `${text.slice(0, start)} ${replacement} ${text.slice(end)}`,
    sql,
  );
}
