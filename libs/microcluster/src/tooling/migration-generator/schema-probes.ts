/** Asks SQLite about the dependencies in a schema, because only SQLite resolves names reliably. */
import type { QueryRunner } from 'typeorm';
import { errorMessage } from '../../errors/causes.js';
import { label } from './describe-changes.js';
import { storedObjects } from './read-schemas.js';
import type { DroppedColumn } from './renames.js';
import {
  clauseOf,
  isSameName,
  viewQuery,
  type DependentObject,
  type SchemaModel,
} from './schema-model.js';
import { dropStatement } from './schema-statements.js';

const PROBE = 'microcluster_dropped_column';

/** Runs `work`, and rolls its changes back. Calls can be nested. */
export async function rolledBack<T>(runner: QueryRunner, work: () => Promise<T>): Promise<T> {
  await runner.startTransaction();
  try {
    return await work();
  } finally {
    await runner.rollbackTransaction();
  }
}

/** The indexes, triggers and views that use one of `columns`. Renaming a column rewrites exactly those. */
export function objectsUsing(
  runner: QueryRunner,
  { objects }: SchemaModel,
  columns: readonly DroppedColumn[],
): Promise<DependentObject[]> {
  const rename = async (sql: string): Promise<void> => {
    try {
      await runner.query(sql);
    } catch (error) {
      // An object that reads the column through a view blocks the rename. `invalidObjects` judges it later.
      const [, type, name] =
        /error in (\w+) (.+?)(?: after rename)?: /.exec(errorMessage(error)) ?? [];
      const blocker = objects.find((it) => it.type === type && it.name === name);
      if (blocker === undefined) throw error;
      await runner.query(dropStatement(blocker));
      await rename(sql);
    }
  };
  return rolledBack(runner, async () => {
    for (const [at, { table, column }] of columns.entries()) {
      await rename(`ALTER TABLE ${label(table)} RENAME ${label(column.name)} TO ${PROBE}_${at}`);
    }
    const changed = (await storedObjects(runner)).filter(({ sql }) => sql.includes(PROBE));
    return objects.filter((it) =>
      changed.some(({ type, name }) => type === it.type && name === it.name),
    );
  });
}

/** Describes the views and triggers that do not compile. SQLite does not check them when it creates them. */
export async function invalidObjects(runner: QueryRunner, schema: SchemaModel): Promise<string[]> {
  const problems = new Set<string>();
  const compile = (subject: string, sql: string): Promise<unknown> =>
    runner.query(sql).catch((error) => problems.add(`${subject} fails: ${errorMessage(error)}`));
  for (const { name, sql } of schema.objects.filter(({ type }) => type === 'view')) {
    // Compile the query instead of the view, in which an unknown name in double quotes would be a string.
    await compile(`the view ${label(name)}`, `EXPLAIN QUERY PLAN ${viewQuery(sql)}`);
  }
  const triggers = schema.objects.filter(({ type }) => type === 'trigger');
  for (const table of schema.tables) {
    if (!triggers.some((it) => isSameName(it.table, table.name))) continue;
    const name = label(table.name);
    const list = table.columns
      .filter((column) => !clauseOf(table, column.name, 'expression'))
      .map((column) => label(column.name))
      .join(', ');
    for (const write of [
      `INSERT INTO ${name} (${list}) SELECT ${list} FROM ${name}`,
      `UPDATE ${name} SET (${list}) = (${list})`,
      `DELETE FROM ${name}`,
    ]) {
      await compile(`a trigger on ${name}`, `${write} WHERE 0`);
    }
  }
  return [...problems];
}

/** Describes the triggers that use a missing column. After a merge, a drop may meet a trigger that it does not know. */
export async function brokenTriggers(runner: QueryRunner, schema: SchemaModel): Promise<string[]> {
  const objects = schema.objects.filter(({ type }) => type === 'trigger');
  return (await invalidObjects(runner, { ...schema, objects }))
    .filter((problem) => /no such column|has no column/.test(problem))
    .map(
      (problem) =>
        `After the migrations, ${problem}. Replace the trigger in a migration of your own.`,
    );
}
