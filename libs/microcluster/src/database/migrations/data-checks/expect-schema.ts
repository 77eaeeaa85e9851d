/** `expectSchema()`, which keeps a table rebuild from running on a table that it was not written for. */
import {
  declaredType,
  following,
  nameOf,
  parseSql,
  splitStatements,
  statementHead,
  wasDeclaredAs,
} from '@microcluster/dqlite/internal';
import {
  isSameDefinition,
  readSchemaSnapshot,
  snapshotOf,
  type SchemaSnapshot,
  type Table,
} from '../expand-check/schema-snapshot.js';
import type { Column } from '../expand-check/table-definition.js';
import type { SchemaObject } from '../../copy/contents.js';
import { normalize } from '../../sql/sql-comparison.js';
import { quoteAlways } from '../../sql/sql-literals.js';

const TYPES = ['table', 'index', 'trigger', 'view'] as const;

export class UnexpectedSchemaError extends Error {
  override readonly name = 'UnexpectedSchemaError';
}

/**
 * Fails a migration unless the database has these tables, indexes, triggers and views, and those have no other
 * index or trigger. Spelling, the order of columns and the names of constraints may differ. The generator calls it
 * before a table rebuild, which would delete whatever another branch has added to the table.
 *
 * @param db the migration's argument
 * @param statements a CREATE statement for each object
 */
export async function expectSchema(
  db: { query(sql: string): Promise<unknown> },
  statements: readonly string[],
): Promise<void> {
  const expected = snapshotOf(statements.map(objectOf));
  const found = [...differences(expected, await readSchemaSnapshot(db))];
  if (found.length === 0) return;
  throw new UnexpectedSchemaError(
    `it was generated for another schema, and would lose the difference: ${found.join(', and ')}. After a merge, ` +
      'delete the migration and generate it again. If the database was changed without a migration, undo that change',
  );
}

function objectOf(sql: string): SchemaObject {
  const { action = '', target } = splitStatements(sql).map(statementHead)[0] ?? {};
  const type = TYPES.find((it) => new RegExp(`^CREATE .*${it}$`, 'i').test(action));
  if (type === undefined || target === undefined) {
    throw new TypeError(
      `expectSchema() needs CREATE statements as sqlite_master has them, but got: ${sql}`,
    );
  }
  const isDependent = type === 'index' || type === 'trigger';
  const table = isDependent ? nameOf(following(parseSql(sql), 'ON')[0]) : target.name;
  return { kind: 'object', type, name: target.name, table, sql: sql.replace(/;\s*$/, '') };
}

function* differences(expected: SchemaSnapshot, actual: SchemaSnapshot): Generator<string> {
  for (const [key, table] of expected.tables) {
    const found = actual.tables.get(key);
    if (found === undefined) yield `the table ${quoteAlways(table.name)} is missing`;
    else yield* tableDifferences(table, found);
  }
  for (const [id, definition] of expected.definitions) {
    const found = actual.definitions.get(id);
    const subject = `the ${definition.type} ${quoteAlways(definition.name)}`;
    if (found === undefined) yield `${subject} is missing`;
    else if (!isSameDefinition(definition, found)) yield `${subject} has changed`;
  }
  for (const [id, { type, name, table }] of actual.definitions) {
    const isCovered = expected.tables.has(table) || expected.definitions.has(`view ${table}`);
    if (isCovered && !expected.definitions.has(id)) {
      yield `the ${type} ${quoteAlways(name)} is new`;
    }
  }
}

function* tableDifferences(expected: Table, actual: Table): Generator<string> {
  const table = quoteAlways(expected.name);
  for (const [key, { name }] of new Map([...expected.columns, ...actual.columns])) {
    const [wanted, found] = [expected.columns.get(key), actual.columns.get(key)];
    const subject = `the column ${table}.${quoteAlways(name)}`;
    if (wanted === undefined) yield `${subject} is new`;
    else if (found === undefined) yield `${subject} is missing`;
    else if (!isSameColumn(wanted, found)) yield `${subject} has changed`;
  }
  const [wanted, found] = [constraintsOf(expected), constraintsOf(actual)];
  for (const [kind, list] of wanted) {
    if (JSON.stringify(list.toSorted()) === JSON.stringify(found.get(kind)?.toSorted())) continue;
    yield `the ${kind} of ${table} have changed`;
  }
}

function isSameColumn(expected: Column, actual: Column): boolean {
  const rest = (it: Column): string =>
    JSON.stringify([it.notNull, it.collation, normalize(it.default), normalize(it.generated)]);
  // A migration that uses TypeORM's `createTable()` gets the declarations of the release that runs it.
  const [wanted, found] = [declaredTypeOf(expected), declaredTypeOf(actual)];
  return (wanted === found || wasDeclaredAs(wanted, found)) && rest(expected) === rest(actual);
}

function declaredTypeOf({ type }: Column): string {
  return declaredType(type.replace(/ \(.*/, (size) => size.replaceAll(' ', '')));
}

function constraintsOf(table: Table): Map<string, readonly string[]> {
  const keys = table.uniqueKeys
    .filter(({ index }) => index === undefined)
    .map((it) => JSON.stringify([it.isPrimary, it.parts.map(normalize), it.onConflict]));
  return new Map([
    ['keys', keys],
    ['checks', table.checks.map(normalize)],
    ['foreign keys', table.foreignKeys.map((it) => JSON.stringify(it))],
    ['options', table.options],
  ]);
}
