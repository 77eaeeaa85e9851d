/**
 * Runs one statement of an operator, and reads its result in bounded memory. The database checks the size of a row, so
 * that an oversized value never reaches the daemon.
 */
import { is, parseSql, split, textOf, type Nodes } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { errorMessage } from '../../errors/causes.js';
import type { AnyResult } from './any-connection.js';
import { resultColumns } from './result-columns.js';
import { rowBytesSql, type ResultLimits } from './result-limits.js';
import type { ScriptStep } from './script-step.js';
import type { StepContext } from './sql-batch.js';
import { quoteAlways, quoteText } from './sql-literals.js';

/** How the values of a result are selected and converted. */
export interface CellFormat<Cell> {
  /** An expression that may evaluate `column` several times. Without it, the wire protocol converts the values. */
  readonly select?: (column: string) => string;
  /** Converts the value of {@link select}. */
  readonly parse: (value: unknown) => Cell;
  /** Converts a value of PRAGMA or EXPLAIN, which cannot be a subquery. */
  readonly parsePlain: (value: unknown) => Cell;
  /** The number of rows to read, if {@link select} truncates the values. */
  readonly maxRows?: (columns: number) => number;
}

/** Receives the result of a statement that returns rows. */
export interface ResultSink<Cell> {
  columns(names: readonly string[]): void | Promise<void>;
  row(cells: Cell[]): void | Promise<void>;
}

/** The name of the wrapping CTE, chosen so that it does not shadow an application table. */
const RESULT = '"operator result"';
/** SQL can raise an error only in a trigger, so the check passes this text to a JSON function as an invalid path. */
const ROW_TOO_LARGE = 'oversized row of ';
/** Marks a real beyond 2^53 in RETURNING, which the embedded engine would take for a rounded integer. */
const LARGE_REAL = 'large real ';
/** The memory of a small value in a result that is not streamed. */
const VALUE_BYTES = 64;

/**
 * @returns the number of affected rows
 * @throws MicroclusterError 400 if the result exceeds `limits`, in which case the statement has changed nothing
 */
export async function readStep<Cell>(
  context: StepContext,
  step: ScriptStep,
  { format, limits }: { readonly format: CellFormat<Cell>; readonly limits: ResultLimits },
  sink: ResultSink<Cell>,
): Promise<number> {
  const { connection, options } = context;
  if (!step.returnsRows) return (await connection.run(step.sql, [], options)).rowsAffected;
  const reader = new ResultReader(context, format, limits, sink);
  const query = queryOf(step);
  if (query !== undefined) await reader.query(query);
  else if (step.verb === 'PRAGMA' || step.verb === 'EXPLAIN') await reader.plain(step.sql);
  else return reader.returning(step);
  return 0;
}

/** `foreign_key_check` is the only pragma whose result grows with the data. */
function queryOf({ isQuery, sql, verb, target, argument }: ScriptStep): string | undefined {
  if (verb !== 'PRAGMA' || target !== 'foreign_key_check') return isQuery ? sql : undefined;
  const table = argument === undefined ? '' : quoteText(argument);
  return `SELECT * FROM pragma_foreign_key_check(${table})`;
}

class ResultReader<Cell> {
  constructor(
    private readonly context: StepContext,
    private readonly format: CellFormat<Cell>,
    private readonly limits: ResultLimits,
    private readonly sink: ResultSink<Cell>,
  ) {}

  async plain(sql: string): Promise<void> {
    await this.deliver(await this.run(sql), this.format.parsePlain);
  }

  async query(sql: string): Promise<void> {
    await this.compile(sql);
    const names = await resultColumns(this.context, sql);
    await this.sink.columns(names);
    const { select = (column: string) => column, maxRows } = this.format;
    const columns = names.map((_, at) => `c${at}`);
    const bytes = rowBytesSql(columns);
    const check = `WHERE CASE WHEN ${bytes} > ${this.limits.maxBytes}
      THEN json_extract('{}', '${ROW_TOO_LARGE}' || typeof(c0)) ELSE 1 END`;
    // OFFSET keeps SQLite from flattening the subquery, which would evaluate random() several times for one value.
    const wrapped = `WITH ${RESULT}(${columns.join()}) AS (${sql})
      SELECT ${columns.map((column) => `${select(column)} AS ${column}`).join()}
      FROM (SELECT ${columns.join()} FROM ${RESULT} LIMIT ${maxRows?.(names.length) ?? -1} OFFSET 0)
      ${maxRows === undefined ? check : ''}`;
    const { signal } = this.context.options;
    await this.limits
      .inTurn(signal, () => this.stream(wrapped, columns))
      .catch((error: unknown) => {
        if (!errorMessage(error).includes(`'${ROW_TOO_LARGE}`)) throw error;
        throw this.limits.tooLarge('a row is', 'select its large values in parts with substr()');
      });
  }

  private async stream(sql: string, columns: readonly string[]): Promise<void> {
    const { connection, options } = this.context;
    const failed = new AbortController();
    const signal = anySignal(options.signal, failed.signal);
    for await (const row of connection.stream(sql, [], { ...options, signal })) {
      try {
        await this.sink.row(columns.map((column) => this.format.parse(row[column])));
      } catch (error) {
        // Abort first, because a stream that ends early in a transaction reads its remaining rows.
        failed.abort(error);
        throw error;
      }
    }
  }

  /** The result of a write cannot be streamed, so it is measured first. */
  async returning({ sql, target }: ScriptStep): Promise<number> {
    await this.compile(sql);
    const { head, items, tail } = splitReturning(parseSql(sql));
    const from = `FROM ${quoteAlways(target)}`;
    const names = await resultColumns(this.context, `SELECT ${items.join()} ${from}`);
    const all = items.includes('*') ? await resultColumns(this.context, `SELECT * ${from}`) : [];
    const values = items.flatMap((item) => (item === '*' ? all.map(quoteAlways) : item));
    // The subquery evaluates an item once, and accepts its alias.
    const returning = (select: (column: string) => string): string[] =>
      values.map(
        (item) =>
          `(WITH ${RESULT}(c) AS (SELECT ${item} LIMIT 1 OFFSET 0) SELECT ${select('c')} FROM ${RESULT})`,
      );
    const statement = (list: readonly string[]): string =>
      `${head} RETURNING ${list.map((value, at) => `${value} AS c${at}`).join()} ${tail}`;
    const { select, parse } = this.format;
    const exact = (column: string): string =>
      `CASE WHEN typeof(${column}) = 'real' AND abs(${column}) > ${Number.MAX_SAFE_INTEGER}
        THEN printf('${LARGE_REAL}%!.20e', ${column}) ELSE ${select?.(column)} END`;
    const { connection, options, inTransaction } = this.context;
    if (!inTransaction) await connection.begin('immediate', options);
    const affected = await this.limits.inTurn(options.signal, async () => {
      // A trial would change the values of these functions.
      if (!/\b(?:last_insert_rowid|changes)\s*\(/i.test(sql)) {
        const sizes = returning((column) => rowBytesSql([column]));
        await this.requireSmall(`${head} ${tail}`, statement(sizes), values.length);
      }
      const result = await this.run(select === undefined ? sql : statement(returning(exact)));
      const parseExact = (value: unknown): Cell => parse(select ? withLargeReal(value) : value);
      await this.deliver({ ...result, columns: names }, parseExact);
      return result.rowsAffected;
    });
    if (!inTransaction) await connection.commit(options);
    return affected;
  }

  private async requireSmall(withoutRows: string, withSizes: string, width: number): Promise<void> {
    const { maxBytes } = this.limits;
    let bytes = (await this.tryOut(withoutRows)).rowsAffected * width * VALUE_BYTES;
    if (bytes <= maxBytes) {
      for (const size of (await this.tryOut(withSizes)).rows.flat()) bytes += Number(size);
    }
    if (bytes <= maxBytes) return;
    throw this.limits.tooLarge(
      'the result of RETURNING is',
      'remove that clause, or change fewer rows in one statement',
    );
  }

  /** Runs a write and undoes it. If it fails, the batch rolls back its transaction. */
  private async tryOut(sql: string): Promise<AnyResult> {
    await this.run('SAVEPOINT microcluster_trial');
    const result = await this.run(sql);
    await this.run('ROLLBACK TO microcluster_trial');
    await this.run('RELEASE microcluster_trial');
    return result;
  }

  private async deliver(
    { columns, rows }: AnyResult,
    parse: (value: unknown) => Cell,
  ): Promise<void> {
    await this.sink.columns(columns);
    for (const row of rows.slice(0, this.format.maxRows?.(columns.length))) {
      await this.sink.row(row.map((value) => parse(value)));
    }
  }

  /** Compiles the statement alone, so that an error refers to the operator's text. */
  private async compile(sql: string): Promise<void> {
    await this.run(`EXPLAIN QUERY PLAN ${sql}`);
  }

  private run(sql: string): Promise<AnyResult> {
    return this.context.connection.run(sql, [], this.context.options);
  }
}

function withLargeReal(value: unknown): unknown {
  if (typeof value !== 'string' || !value.startsWith(LARGE_REAL)) return value;
  return Number(value.slice(LARGE_REAL.length).replace('Inf', 'Infinity'));
}

/** The text before a RETURNING clause, its items, and the ORDER BY and LIMIT after it. */
function splitReturning(nodes: Nodes): { head: string; items: string[]; tail: string } {
  const start = nodes.findIndex((node) => is(node, 'RETURNING'));
  const next = nodes.findIndex((node, at) => at > start && is(node, 'ORDER', 'LIMIT'));
  const end = next === -1 ? nodes.length : next;
  return {
    head: textOf(nodes.slice(0, start)),
    items: split(nodes.slice(start + 1, end)).map(textOf),
    tail: textOf(nodes.slice(end)),
  };
}
