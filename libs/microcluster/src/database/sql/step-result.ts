/** Runs one statement of an operator, and reads its result in bounded memory. */
import { is, parseSql } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { conversionCheck, explainCheck, sizeCheckSql } from './result-checks.js';
import { resultColumns } from './result-columns.js';
import { readReturning } from './returning-result.js';
import { deliver, RESULT, type ResultReader } from './result-reader.js';
import type { ScriptStep } from './script-step.js';
import type { StepContext } from './sql-batch.js';
import { quoteText } from './sql-literals.js';

/**
 * @returns the number of affected rows
 * @throws MicroclusterError 400 if the result exceeds the reader's limits. The statement has then changed nothing.
 */
export async function readStep<Cell>(
  context: StepContext,
  step: ScriptStep,
  reader: ResultReader<Cell>,
): Promise<number> {
  const { connection, options } = context;
  const query = queryOf(step);
  if (query === undefined && (!step.returnsRows || /^(?:PRAGMA|EXPLAIN)$/.test(step.verb))) {
    const result = await connection.run(step.sql, [], options);
    if (step.returnsRows) await deliver(result, reader, reader.format.parsePlain);
    return result.rowsAffected;
  }
  // Compile the statement alone first, so that an error refers to the operator's text.
  await connection.run(`EXPLAIN QUERY PLAN ${query ?? step.sql}`, [], options);
  try {
    if (query === undefined) return await readReturning(context, step, reader);
    await reader.limits.inTurn(options.signal, () => readQuery(context, query, reader));
    return 0;
  } catch (error) {
    throw explainCheck(error, reader.limits);
  }
}

/** `foreign_key_check` is the only pragma whose result grows with the data. */
function queryOf({ isQuery, sql, verb, target, argument }: ScriptStep): string | undefined {
  if (verb !== 'PRAGMA' || target !== 'foreign_key_check') return isQuery ? sql : undefined;
  const table = argument === undefined ? '' : quoteText(argument);
  return `SELECT * FROM pragma_foreign_key_check(${table})`;
}

async function readQuery<Cell>(
  context: StepContext,
  query: string,
  reader: ResultReader<Cell>,
): Promise<void> {
  const { connection, options } = context;
  const names = await resultColumns(context, query);
  await reader.columns(names);
  const columns = names.map((_, at) => `c${at}`);
  const sql = await wrap(context, query, columns, reader);
  const failed = new AbortController();
  const signal = anySignal(options.signal, failed.signal);
  for await (const row of connection.stream(sql, [], { ...options, signal })) {
    try {
      await reader.row(columns.map((column) => reader.format.parse(row[column])));
    } catch (error) {
      // Abort first, because a stream that ends early in a transaction reads its remaining rows.
      failed.abort(error);
      throw error;
    }
  }
}

/** Selects the values of `query` in the reader's format, after the checks of each row. */
async function wrap<Cell>(
  context: StepContext,
  query: string,
  columns: readonly string[],
  { format: { select, maxRows }, limits }: ResultReader<Cell>,
): Promise<string> {
  const checks = maxRows === undefined ? [sizeCheckSql(columns, limits.maxBytes)] : [];
  if (select === undefined) {
    const check = await conversionCheck(context, query, columns.length);
    checks.push(...columns.flatMap((column, at) => check(column, at) ?? []));
  }
  const list = [
    ...checks.map((check, at) => `${check} AS k${at}`),
    ...columns.map((column) => `${select?.(column) ?? column} AS ${column}`),
  ];
  // OFFSET keeps SQLite from flattening the query, which would evaluate random() several times for one value, and check
  // rows beyond the query's LIMIT. Avoid it otherwise, because it copies each value and makes a sort much slower.
  const isSealed =
    maxRows !== undefined ||
    /random/i.test(query) ||
    parseSql(query).some((node) => is(node, 'LIMIT'));
  const sealed = `(SELECT * FROM ${RESULT} LIMIT ${maxRows?.(columns.length) ?? -1} OFFSET 0)`;
  return `WITH ${RESULT}(${columns.join()}) AS (${query}) SELECT ${list.join()} FROM ${isSealed ? sealed : RESULT}`;
}
