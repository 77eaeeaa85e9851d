/** Tells a damaged database from a healthy one. */
import type { AnyConnection, CallOptions } from '../sql/any-connection.js';
import { quoteText } from '../sql/sql-literals.js';
import { tableShape } from '../sql/table-shape.js';
import { ignoringChecks } from './stored-rows.js';

/** A virtual table has no root page. The check of `sqlite_master` includes the list of free pages. */
const STORED_TABLES = `SELECT 'sqlite_master'
  UNION ALL SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0`;

/**
 * Checks the pages and records of every table and index. It does not judge the result of an expression or the contents
 * of a virtual table, as a check of the whole database would. Those verdicts change with SQLite's version, and are
 * negative for some healthy databases, such as one with a contentless FTS4 table.
 *
 * @returns the first problem, or undefined if there is none
 */
export function findDamage(
  connection: AnyConnection,
  options: CallOptions,
): Promise<string | undefined> {
  const texts = async (sql: string): Promise<string[]> =>
    (await connection.run(sql, [], options)).rows.map(([text]) => String(text));
  return ignoringChecks(connection, options, async () => {
    for (const table of await texts(STORED_TABLES)) {
      const messages = await texts(`PRAGMA quick_check(${quoteText(table)})`);
      if (messages[0] === 'ok') continue;
      const { columns } = await tableShape(connection, table, options);
      const harmless = columns
        .filter(({ isGenerated }) => isGenerated)
        .map(({ name }) => `NULL value in ${table}.${name}`);
      const problem = messages.find((message) => !harmless.includes(message));
      // A message about pages has a heading, and then one line for each problem.
      if (problem !== undefined) return problem.split('\n', 2).join(' ');
    }
    return undefined;
  });
}
