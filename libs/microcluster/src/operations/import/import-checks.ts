/** Counts rows and orphans, to detect an import that lost a row or broke a reference. */
import type { SchemaObject } from '../../database/copy/contents.js';
import { isVirtualTable, shadowTablesOf } from '../../database/copy/virtual-tables.js';
import type { AnyConnection, CallOptions } from '../../database/sql/any-connection.js';
import { describeNewOrphans, type Orphans } from '../../database/sql/orphans.js';
import { quoteName } from '../../database/sql/sql-literals.js';
import { importConflict } from './import-plan.js';

/** In order of preference. The first ones have one row per entry. The others are at least empty for a new table. */
const COUNTED_SHADOWS = ['_content', '_docsize', '_rowid', '_idx', '_segdir'];

/** Counts a virtual table through a shadow table, because a contentless one cannot be scanned. */
export async function countRows(
  connection: AnyConnection,
  table: SchemaObject,
  schema: readonly SchemaObject[],
  limits: CallOptions,
): Promise<number> {
  const shadows = shadowTablesOf(table, schema);
  const counted = isVirtualTable(table)
    ? COUNTED_SHADOWS.flatMap((suffix) => shadows.filter(({ name }) => name.endsWith(suffix)))[0]
    : table;
  if (counted === undefined) return 0;
  const sql = `SELECT count(*) FROM ${quoteName(counted.name)}`;
  return Number((await connection.run(sql, [], limits)).rows[0]?.[0]);
}

/** @throws MicroclusterError `CONFLICT` if a foreign key has more orphans than `before` */
export async function rejectNewOrphans(
  connection: AnyConnection,
  before: Orphans,
  limits: CallOptions,
): Promise<void> {
  const broken = await describeNewOrphans(connection, before, limits);
  if (broken === undefined) return;
  throw importConflict(`${broken} "PRAGMA foreign_key_check" lists those in the file.`);
}
