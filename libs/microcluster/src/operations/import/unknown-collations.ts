/** Makes a file readable whose application registers its own collations, as Android does with `LOCALIZED`. */
import { flatten, is, nameOf, parseSql } from '@microcluster/dqlite/internal';
import type { SchemaObject } from '../../database/copy/contents.js';
import type { AnyConnection, CallOptions } from '../../database/sql/any-connection.js';

const BUILT_IN = /^(?:BINARY|NOCASE|RTRIM)$/i;

/**
 * Replaces them by `BINARY` in the tables and indexes of the daemon's private copy. SQLite could otherwise neither check
 * such a table nor scan its indexes. The import only scans, so the order of an index does not matter.
 */
export async function replaceUnknownCollations(
  copy: AnyConnection,
  schema: readonly SchemaObject[],
  limits: CallOptions,
): Promise<void> {
  const changed = schema
    .filter(({ type }) => type === 'table' || type === 'index')
    .flatMap(({ type, name, sql }) => {
      const replaced = withBuiltInCollations(sql);
      return replaced === sql ? [] : [[replaced, type, name]];
    });
  if (changed.length === 0) return;
  await copy.run('PRAGMA writable_schema = ON', [], limits);
  for (const values of changed) {
    await copy.run('UPDATE sqlite_master SET sql = ? WHERE type = ? AND name = ?', values, limits);
  }
  await copy.run('PRAGMA writable_schema = RESET', [], limits);
}

function withBuiltInCollations(sql: string): string {
  return flatten(parseSql(sql))
    .filter((node, at, all) => is(all[at - 1], 'COLLATE') && !BUILT_IN.test(nameOf(node)))
    .reduceRight(
      (text, { start, end }) => `${text.slice(0, start)} BINARY ${text.slice(end)}`,
      sql,
    );
}
