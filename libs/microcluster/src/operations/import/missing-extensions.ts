/** Finds the objects of a file that need a collation, function or module that only the file's application has. */
import { isDqliteError } from '@microcluster/dqlite';
import { flatten, foldName, is, nameOf, parseSql } from '@microcluster/dqlite/internal';
import type { SchemaObject } from '../../database/copy/contents.js';
import { isVirtualTable } from '../../database/copy/virtual-tables.js';
import type { AnyConnection, CallOptions } from '../../database/sql/any-connection.js';
import { quoteAlways } from '../../database/sql/sql-literals.js';
import { tableShape } from '../../database/sql/table-shape.js';
import { importConflict, listNames } from './import-plan.js';
import { sqliteReason } from './sqlite-reason.js';

const MISSING =
  /(?:no such|unknown) (collation|function|module|tokenizer)(?: sequence)?: ([^\s(]+)/;

/** Names the objects among `created` that have caused `error`, and the fix. Returns any other error unchanged. */
export function explainMissingExtension(error: unknown, created: readonly SchemaObject[]): unknown {
  const [, kind, name] = (isDqliteError(error, 'SQL') && MISSING.exec(sqliteReason(error))) || [];
  if (name === undefined) return error;
  const users = created.filter(({ sql }) => mentionsWord(sql, name));
  const subject = users.length > 0 ? listNames(users) : 'the file';
  return importConflict(
    `Cannot import ${subject}, because the cluster has no ${kind} ${name}. Leave out what uses it with --exclude. To keep the rows of such a table, first create the table without that ${kind} in a migration.`,
    error,
  );
}

/** Also searches strings, because the tokenizer of a full-text index is named in one. */
function mentionsWord(sql: string, word: string): boolean {
  return flatten(parseSql(sql)).some((node) =>
    foldName(nameOf(node)).split(/\s+/).includes(foldName(word)),
  );
}

/**
 * Compiles a statement that uses each created object. SQLite resolves the names in a view, a trigger or a default only
 * then, so the application's writes would otherwise be the first to fail.
 *
 * @returns a note for each object that fails for another reason, such as an excluded table
 * @throws MicroclusterError `CONFLICT` if an object needs a missing extension
 */
export async function checkCompiles(
  cluster: AnyConnection,
  created: readonly SchemaObject[],
  limits: CallOptions,
): Promise<string[]> {
  const notes = new Set<string>();
  for (const object of created) {
    if (object.type === 'index' || isVirtualTable(object)) continue;
    try {
      await cluster.run(`EXPLAIN QUERY PLAN ${await useOf(cluster, object, limits)}`, [], limits);
    } catch (error) {
      if (!isDqliteError(error, 'SQL')) throw error;
      const reason = sqliteReason(error);
      if (MISSING.test(reason)) throw explainMissingExtension(error, created);
      const use = object.type === 'view' ? 'Reads of' : 'Writes to';
      notes.add(`${use} "${object.table}" will fail: ${reason}`);
    }
  }
  return [...notes];
}

async function useOf(
  cluster: AnyConnection,
  { type, table, sql }: SchemaObject,
  limits: CallOptions,
): Promise<string> {
  const name = quoteAlways(table);
  if (type === 'view') return `SELECT * FROM ${name}`;
  const event = parseSql(sql).find((node) => is(node, 'INSERT', 'UPDATE', 'DELETE'));
  if (type === 'table' || is(event, 'INSERT')) return `INSERT INTO ${name} DEFAULT VALUES`;
  if (is(event, 'DELETE')) return `DELETE FROM ${name}`;
  const { columns } = await tableShape(cluster, table, limits);
  const set = columns.filter((it) => !it.isGenerated).map((it) => `${quoteAlways(it.name)} = NULL`);
  return `UPDATE ${name} SET ${set.join(', ')}`;
}
