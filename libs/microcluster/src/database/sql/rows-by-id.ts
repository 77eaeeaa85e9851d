/** Reads rows by their primary key with one query, from a table that is created with its first row. */
import { errorMessage } from '../../errors/causes.js';
import type { SqlExecutor, SqlRow } from '../../settings/schema-update.js';

export async function rowsById(
  executor: Pick<SqlExecutor, 'query'>,
  table: 'core_api_tokens' | 'core_management_users' | 'core_revoked_sessions',
  ids: readonly string[],
): Promise<SqlRow[]> {
  try {
    // SQLite prepares the usual case, a single ID, in much less time.
    return await (ids.length === 1
      ? executor.query(`SELECT * FROM ${table} WHERE id = ?`, ids)
      : executor.query(`SELECT * FROM ${table} WHERE id IN (SELECT value FROM json_each(?))`, [
          JSON.stringify(ids),
        ]));
  } catch (error) {
    if (errorMessage(error).includes('no such table')) return [];
    throw error;
  }
}
