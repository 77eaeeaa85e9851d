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

/** Returns an expression that fails for a value of the result column `at`, or `undefined` if every value is safe. */
export type ConversionCheck = (column: string, at: number) => string | undefined;

/**
 * The wire protocol converts the values of columns declared BOOLEAN, DATE, DATETIME or TIMESTAMP, and a value of another
 * storage class aborts the node (dqlite-protocol.md, rule 11). A row of zeros shows which columns of `query` it converts.
 */
export async function conversionCheck(
  { connection, options }: StepContext,
  query: string,
  width: number,
): Promise<ConversionCheck> {
  const columns = Array.from({ length: width }, (_, at) => `c${at}`);
  const probe = `WITH "operator probe"(${columns.join()}) AS (${query})
    SELECT * FROM (SELECT * FROM "operator probe" LIMIT 0) UNION ALL SELECT ${columns.map(() => 0).join()}`;
  const [zeros = []] = (await connection.run(probe, [], options)).rows;
  return (column, at) => {
    if (zeros[at] === 0) return undefined;
    const unsafe = zeros[at] === false ? `'real', 'blob', 'text'` : `'real', 'blob'`;
    return `CASE WHEN typeof(${column}) IN (${unsafe}) THEN ${raise(UNCONVERTIBLE, column)} END`;
  };
}

/** Replaces the error of a check. Returns any other error unchanged. */
export function explainCheck(error: unknown, limits: ResultLimits): unknown {
  const message = errorMessage(error);
  if (message.includes(`'${TOO_LARGE} `)) {
    return limits.tooLarge('a row is', 'select its large values in parts with substr()');
  }
  if (!message.includes(`'${UNCONVERTIBLE} `)) return error;
  return badRequest(
    'a column that is declared BOOLEAN, DATE, DATETIME or TIMESTAMP has a value of another type; select it as +column, or use "microctl sql"',
  );
}
