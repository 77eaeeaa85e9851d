/**
 * Statements of query builders have two texts: the one that TypeORM shows, with its numbers written into it, and the one
 * that is sent, with parameters in their place. That is the same for all values, and is prepared once.
 */
import type { ObjectLiteral } from 'typeorm';
import { formatUtc } from '../parameters.js';

interface Query {
  readonly sql: string;
  readonly values: readonly unknown[];
}

/** By the array of parameters that TypeORM has been given, and passes on with the text. */
const queries = new WeakMap<
  readonly unknown[],
  { readonly display: Query; readonly parameterized: Query }
>();

/** How a query builder names a parameter; with dots, it stands for each value of a list. */
const NAMED = /:(\.\.\.)?([A-Za-z0-9_.]+)/g;

/**
 * Replaces the names of parameters as TypeORM's SQLite drivers do.
 *
 * @param adjust what to send instead of `sql`, with the same names in it
 * @returns the text that TypeORM shows, and its parameters
 */
export function displaySql(
  sql: string,
  parameters: ObjectLiteral,
  adjust: (sql: string) => string,
): [string, unknown[]] {
  const values: unknown[] = [];
  const display = replaceNames(sql, parameters, (value, isListed) => {
    if (typeof value === 'number' && !isListed) return String(value);
    values.push(isListed ? value : toDisplayValue(value));
    return '?';
  });
  const boundValues: unknown[] = [];
  const text = replaceNames(adjust(sql), parameters, (value) => {
    boundValues.push(value);
    return '?';
  });
  queries.set(values, {
    display: { sql: display, values: [...values] },
    parameterized: { sql: text, values: boundValues },
  });
  return [display, values];
}

/** What to send for a text and parameters, which may be those of {@link displaySql}, unless somebody has changed them. */
export function parameterizedSql(sql: string, values: readonly unknown[]): Query {
  const known = queries.get(values);
  const isSame =
    known?.display.sql === sql &&
    known.display.values.length === values.length &&
    known.display.values.every((value, index) => Object.is(value, values[index]));
  return isSame ? known.parameterized : { sql, values };
}

function replaceNames(
  sql: string,
  parameters: ObjectLiteral,
  write: (value: unknown, isListed: boolean) => string,
): string {
  return sql.replaceAll(NAMED, (full, list: string | undefined, name: string) => {
    if (!Object.hasOwn(parameters, name)) return full;
    const value: unknown = parameters[name];
    if (list && Array.isArray(value)) return value.map((it) => write(it, true)).join(', ');
    return typeof value === 'function' ? String(value()) : write(value, false);
  });
}

function toDisplayValue(value: unknown): unknown {
  if (typeof value === 'boolean') return value ? 1 : 0;
  return value instanceof Date && !Number.isNaN(value.getTime()) ? formatUtc(value) : value;
}
