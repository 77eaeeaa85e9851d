/** SQL with which the database rejects a row that would crash it or exhaust the daemon's memory. */
import { errorMessage } from '../../errors/causes.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { rowBytesSql, type ResultLimits } from './result-limits.js';
import type { StepContext } from './sql-batch.js';

const TOO_LARGE = 'oversized row';
const UNCONVERTIBLE = 'unconvertible value';

/**
 * SQL can raise an error only in a trigger, so this passes `marker` to a JSON function as an invalid path. The path
 * depends on `column`, so that SQLite does not evaluate it in advance.
 */
function raise(marker: string, column: string): string {
  return `json_extract('{}', '${marker} ' || typeof(${column}))`;
}

/** An expression that fails for a row of more than `maxBytes`. */
export function sizeCheckSql(columns: readonly string[], maxBytes: number): string {
  return `CASE WHEN ${rowBytesSql(columns)} > ${maxBytes} THEN ${raise(TOO_LARGE, columns[0] ?? 'NULL')} END`;
}

/** The start of a compound that gives the next SELECT the declared types of `query`, and adds no rows. */
export function typesOf(query: string, columns: readonly string[]): string {
  const types = `WITH "operator types"(${columns.join()}) AS (${query}) SELECT * FROM "operator types"`;
  return `SELECT * FROM (${types} LIMIT 0) UNION ALL`;
}

/**
 * The wire protocol converts the values of columns declared BOOLEAN, DATE, DATETIME or TIMESTAMP, and a value of another
 * storage class aborts the node (dqlite-protocol.md, rule 11). A row of zeros shows which columns of `query` it converts.
 *
 * @param columns the names by which the checks refer to the values
 * @returns at the position of each converted column, an expression that fails for such a value
 */
export async function conversionChecks(
  { connection, options }: StepContext,
  query: string,
  columns: readonly string[],
): Promise<(string | undefined)[]> {
  // Only the column of a table has a declared type.
  if (!/\bFROM\b/i.test(query)) return [];
  const names = columns.map((_, at) => `c${at}`);
  const probe = `${typesOf(query, names)} SELECT ${columns.map(() => 0).join()}`;
  const [zeros = []] = (await connection.run(probe, [], options)).rows;
  return columns.map((column, at) => {
    if (zeros[at] === 0) return undefined;
    const unsafe = zeros[at] === false ? `'real', 'blob', 'text'` : `'real', 'blob'`;
    return `CASE WHEN typeof(${column}) IN (${unsafe}) THEN ${raise(UNCONVERTIBLE, column)} END`;
  });
}

/** Whether `error` comes from {@link sizeCheckSql}. */
export function isOversized(error: unknown): boolean {
  return errorMessage(error).includes(`'${TOO_LARGE} `);
}

/** Replaces the error of a check. Returns any other error unchanged. */
export function explainCheck(error: unknown, limits: ResultLimits): unknown {
  if (isOversized(error)) {
    return limits.tooLarge('a row is', 'select its large values in parts with substr()');
  }
  if (!errorMessage(error).includes(`'${UNCONVERTIBLE} `)) return error;
  return badRequest(
    'a column that is declared BOOLEAN, DATE, DATETIME or TIMESTAMP has a value of another type; select it as +column, or use "microctl sql"',
  );
}
