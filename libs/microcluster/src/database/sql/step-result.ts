/** Runs one statement of an operator, and reads its result in bounded memory. */
import { is, parseSql, split, textOf } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import type { AnyResult } from './any-connection.js';
import {
  conversionChecks,
  explainCheck,
  isOversized,
  sizeCheckSql,
  typesOf,
} from './result-checks.js';
import { resultColumns } from './result-columns.js';
import { readReturning } from './returning-result.js';
import { deliver, RESULT, type CellFormat, type ResultReader } from './result-reader.js';
import type { ScriptStep } from './script-step.js';
import type { StepContext } from './sql-batch.js';
import { quoteText } from './sql-literals.js';

interface Bounds {
  /** Later rows are not read. */
  readonly rows?: number;
  /** A larger row fails the query. */
  readonly rowBytes?: number;
}

/** A result below these bounds does not wait for other readers. */
const SMALL = { rows: 500, rowBytes: 8192 } as const satisfies Bounds;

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
  try {
    if (query === undefined) return await readReturning(context, step, reader);
    await readQuery(context, query, reader);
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
  const { options, holdsWriteLock } = context;
  const { format, limits } = reader;
  const names = await resultColumns(context, query);
  const columns = names.map((_, at) => `c${at}`);
  const wrapped = (bounds: Bounds): Promise<string> =>
    wrap(context, query, columns, format, bounds);
  const rows = format.maxRows?.(columns.length);
  const read = async (): Promise<void> => {
    await reader.columns(names);
    const sql = await wrapped(rows === undefined ? { rowBytes: limits.maxBytes } : { rows });
    await streamRows(context, sql, columns, reader);
  };
  // Never wait with the write lock, which would stop the application's writes. Only one reader can hold it.
  if (holdsWriteLock) return read();
  await limits.paced(options.signal, async () => {
    if (rows !== undefined) return read();
    const small = limits.isBusy ? await readSmall(context, await wrapped(SMALL)) : undefined;
    if (small === undefined) return limits.inTurn(options.signal, read);
    await deliver({ ...small, columns: names }, reader, format.parse);
  });
}

/** @returns `undefined` if the result is not {@link SMALL} */
async function readSmall(
  { connection, options }: StepContext,
  sql: string,
): Promise<AnyResult | undefined> {
  try {
    const result = await connection.run(sql, [], options);
    return result.rows.length < SMALL.rows ? result : undefined;
  } catch (error) {
    if (isOversized(error)) return undefined;
    throw error;
  }
}

async function streamRows<Cell>(
  { connection, options }: StepContext,
  sql: string,
  columns: readonly string[],
  reader: ResultReader<Cell>,
): Promise<void> {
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
  { select }: CellFormat<Cell>,
  { rows, rowBytes }: Bounds,
): Promise<string> {
  const nodes = parseSql(query);
  // A compound has the declared types of its first SELECT, but those of its last one when it is a subquery.
  const first = textOf(split(nodes, /^(?:UNION|INTERSECT|EXCEPT)$/)[0] ?? []);
  const conversions = select ? [] : await conversionChecks(context, first, columns);
  const size = rowBytes === undefined ? undefined : sizeCheckSql(columns, rowBytes);
  const values = columns.map((column, at) => {
    const value = select?.(column) ?? `+${column}`;
    const checks = [at === 0 ? size : undefined, conversions[at]].filter(Boolean);
    return `${checks.length === 0 ? value : `coalesce(${checks.join()}, ${value})`} AS ${column}`;
  });
  // OFFSET keeps SQLite from flattening the query, which would evaluate an expression several times for one value. It
  // does not flatten a sort in any case, and OFFSET would make one without a LIMIT much slower.
  const has = (word: string): boolean => nodes.some((node) => is(node, word));
  const source =
    has('ORDER') && !has('LIMIT') && rows === undefined
      ? RESULT
      : `(SELECT * FROM ${RESULT} LIMIT ${rows ?? -1} OFFSET 0)`;
  const types = conversions.some(Boolean) ? typesOf(first, columns) : '';
  return `WITH ${RESULT}(${columns.join()}) AS (${query}) ${types} SELECT ${values.join()} FROM ${source}`;
}
