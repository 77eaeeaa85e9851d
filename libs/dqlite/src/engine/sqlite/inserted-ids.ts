/**
 * Finds the id of the row that an INSERT has added. SQLite's last rowid keeps its value if the statement adds no row
 * with a rowid, and sqlite3 can neither reset it nor return it exactly beyond 2^53.
 */
import { quoteAlways } from '../../sql/sql-names.js';
import type { Statement } from '../../sql/statement.js';
import { isDqliteError } from '../../errors/index.js';
import type { Sqlite3Row, Sqlite3RunResult } from './binding.js';

type Query = (sql: string) => Promise<readonly Sqlite3Row[]>;

/** The last rowid and, for an upsert, whether the table has such a row. */
export interface LastRow {
  readonly id: bigint;
  readonly exists: boolean;
}

/** @returns undefined if the table has no rowids */
export async function readLastRow(
  { target, insert }: Statement,
  query: Query,
): Promise<LastRow | undefined> {
  const table = [target?.schema ?? [], target?.name ?? ''].flat().map(quoteAlways).join('.');
  // Read the table only for an upsert, because some virtual tables cannot be read by rowid.
  const limit = insert === 'upsert' ? 1 : 0;
  try {
    const [row] = await query(
      `SELECT CAST(last_insert_rowid() AS TEXT) AS id,
         (SELECT 1 FROM ${table} WHERE _rowid_ = last_insert_rowid() LIMIT ${limit}) AS found`,
    );
    return { id: BigInt(String(row?.['id'])), exists: row?.['found'] === 1 };
  } catch (error) {
    if (isDqliteError(error, 'SQL') && error.serverMessage?.startsWith('no such')) return undefined;
    throw error;
  }
}

/** What was known before a write. */
export interface BeforeWrite {
  /** The last rowid, if the previous write has reported it. */
  readonly lastId: number | undefined;
  /** Read only for an upsert. */
  readonly row: LastRow | undefined;
}

/** @returns 0 if the statement has added no row. Runs a query only if the rowid may be that of an earlier write. */
export async function addedRowId(
  statement: Statement,
  { lastID, changes }: Sqlite3RunResult,
  before: BeforeWrite,
  query: Query,
): Promise<number | bigint> {
  if (statement.insert === undefined || changes === 0) return 0;
  const hasChanged = before.lastId !== undefined && before.lastId !== lastID;
  if (hasChanged && Number.isSafeInteger(lastID)) return lastID;
  if (before.row?.exists === true && Number.isSafeInteger(lastID))
    return before.row.id === BigInt(lastID) ? 0 : lastID;
  const row = await readLastRow(statement, query);
  if (row === undefined) return 0;
  // If an upsert leaves the rowid unchanged, it has added that row only if the row is new.
  if (row.id === before.row?.id && (before.row.exists || !row.exists)) return 0;
  return Number.isSafeInteger(lastID) ? lastID : row.id;
}
