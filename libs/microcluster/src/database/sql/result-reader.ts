/** What receives the result of an operator's statement, and in which form. */
import type { AnyResult } from './any-connection.js';
import type { ResultLimits } from './result-limits.js';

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

export interface ResultReader<Cell> {
  readonly format: CellFormat<Cell>;
  readonly limits: ResultLimits;
  /** Called first, and only for a statement that returns rows. */
  columns(names: readonly string[]): void | Promise<void>;
  row(cells: Cell[]): void | Promise<void>;
}

/** The name of a wrapping CTE, chosen so that it does not shadow an application table. */
export const RESULT = '"operator result"';

/** Passes a result that has been read completely to `reader`. */
export async function deliver<Cell>(
  { columns, rows }: AnyResult,
  reader: ResultReader<Cell>,
  parse: (value: unknown) => Cell,
): Promise<void> {
  await reader.columns(columns);
  for (const row of rows.slice(0, reader.format.maxRows?.(columns.length))) {
    await reader.row(row.map((value) => parse(value)));
  }
}
