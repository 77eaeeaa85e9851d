/** `clear()` as `TRUNCATE`. SQLite's DELETE would run the actions of foreign keys, and keep MySQL's counter. */
import type { QueryRunner } from 'typeorm';
import { DqliteError } from '../../../errors/index.js';
import { toQueryFailedError } from '../../compat/query-events.js';
import { quoteAlways } from '../../../sql/sql-names.js';
import { type BuiltQuery, queryAll } from '../../writes/read-back.js';
import { withDriverFields } from './driver-errors.js';
import type { PortedFrom } from '../value-type.js';

const REFERENCING_TABLES = `SELECT DISTINCT t.name FROM sqlite_master t, pragma_foreign_key_list(t.name) k
  WHERE t.type = 'table' AND k."table" = ? COLLATE NOCASE AND t.name <> k."table" COLLATE NOCASE`;

/** @throws QueryFailedError if another table references the table, unless `cascade` is set or foreign keys are off */
export async function truncate(
  runner: QueryRunner,
  from: PortedFrom,
  table: string,
  cascade: boolean,
): Promise<void> {
  const referencing = await referencingTables(runner, table, new Set([table]));
  if (!cascade && referencing.length > 0 && (await enforcesForeignKeys(runner))) {
    const error = new DqliteError('STATEMENT_REFUSED', {
      statement: `clear() of the table ${table}`,
      reason: `the table ${referencing.at(-1)} references it; use deleteAll()`,
    });
    const driverError = withDriverFields(error, from, { kind: 'clearedParent' });
    throw toQueryFailedError(runner, ...deleteAll(table), driverError);
  }
  const [first = table, ...others] = cascade ? [...referencing, table] : [table];
  const following = others.map(deleteAll);
  if (from === 'mysql' && (await runner.hasTable('sqlite_sequence'))) {
    following.push(['DELETE FROM sqlite_sequence WHERE name = ? COLLATE NOCASE', [table]]);
  }
  await queryAll(runner, deleteAll(first), following);
}

/** The tables that reference `table` directly or indirectly, each before the tables that it references. */
async function referencingTables(
  runner: QueryRunner,
  table: string,
  seen: Set<string>,
): Promise<string[]> {
  const direct: { name: string }[] = await runner.query(REFERENCING_TABLES, [table]);
  const all: string[] = [];
  for (const { name } of direct) {
    if (!seen.has(name)) all.push(...(await referencingTables(runner, name, seen.add(name))), name);
  }
  return all;
}

async function enforcesForeignKeys(runner: QueryRunner): Promise<boolean> {
  const [setting]: { foreign_keys: number }[] = await runner.query('PRAGMA foreign_keys');
  return setting?.foreign_keys === 1;
}

function deleteAll(table: string): BuiltQuery {
  return [`DELETE FROM ${quoteAlways(table)}`, []];
}
