/** Most of the framework's tables are created with their first row, so a reader must check for them first. */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { quoteText } from './sql-literals.js';

export async function hasTable(
  executor: Pick<SqlExecutor, 'query'>,
  table: string,
): Promise<boolean> {
  const sql = `SELECT name FROM sqlite_master WHERE type = 'table' AND name = ${quoteText(table)}`;
  return (await executor.query(sql)).length > 0;
}
