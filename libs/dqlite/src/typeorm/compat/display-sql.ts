/**
 * A query builder's statement has two forms. The display form is what TypeORM logs and returns, with numbers written
 * into the SQL. The parameterized form is what is sent. It is the same for all values, so it is prepared only once.
 */
import type { ObjectLiteral } from 'typeorm';
import { copyParameter, copyParameters } from '../../values.js';
import { formatUtc, KeyValue } from '../values/parameters.js';
import type { NamedStatement, RowConversion } from '../values/value-rules.js';
import { sqlCache } from '../../sql/sql-cache.js';
import type { BuiltQuery, FollowedResult } from '../writes/read-back.js';
import type { QueryOrigin } from '../../sql/rewrites/query-channel.js';

interface Query {
  readonly sql: string;
  readonly values: readonly unknown[];
  readonly convertRow?: RowConversion | undefined;
  readonly original?: NamedStatement | undefined;
  readonly origin?: QueryOrigin | undefined;
}

/** Keyed by the parameter array, because TypeORM passes that array to the query runner along with the display SQL. */
const queries = new WeakMap<
  readonly unknown[],
  { readonly display: Query; readonly parameterized: Query }
>();

/** A named parameter in a query builder. With three dots, it expands to every value of a list. */
export const NAMED = /:(\.\.\.)?([A-Za-z0-9_.]+)/g;

/** A statement, split at its named parameters. */
interface Template {
  /** The statement with one `?` for each name. */
  readonly sql: string;
  /** The text before each name, and after the last. */
  readonly texts: readonly string[];
  readonly names: readonly {
    readonly name: string;
    readonly isList: boolean;
    readonly text: string;
  }[];
}

const templates = sqlCache((sql): Template => {
  const texts = sql.split(NAMED).filter((_, at) => at % 3 === 0);
  const names = Array.from(sql.matchAll(NAMED), ([text, dots, name = '']) => ({
    name,
    isList: dots !== undefined,
    text,
  }));
  return { sql: texts.join('?'), texts, names };
});

/**
 * Replaces named parameters as TypeORM's SQLite drivers do, and records the parameterized form for {@link
 * parameterizedSql}.
 *
 * @param sent the statement to send instead of `sql`
 * @returns the display SQL and its parameters
 */
export function displaySql(
  { sql, parameters }: NamedStatement,
  sent: NamedStatement = { sql, parameters },
  origin?: QueryOrigin,
): [string, unknown[]] {
  const values: unknown[] = [];
  const display = replaceNames(sql, parameters, (value, isListed) => {
    if (typeof value === 'number' && !isListed) return String(value);
    values.push(isListed ? value : toDisplayValue(value));
    return '?';
  });
  queries.set(values, {
    display: { sql: display, values: [...values] },
    parameterized: withPlaceholders(sent, origin),
  });
  return [display, values];
}

/** The parameterized form of a statement, with the values that its dates and byte arrays have now. */
export function withPlaceholders(
  { sql, parameters, convertRow, original }: NamedStatement,
  origin?: QueryOrigin,
): Query {
  const values: unknown[] = [];
  const text = replaceNames(sql, parameters, (value) => {
    if (value instanceof KeyValue) {
      values.push(value.text, value.stored);
      return `coalesce((${value.lookup}), ?)`;
    }
    values.push(copyParameter(value));
    return '?';
  });
  return { sql: text, values, convertRow, original, origin };
}

/**
 * Returns the parameterized form if the arguments are an unmodified result of {@link displaySql}. Otherwise returns the
 * arguments.
 */
export function parameterizedSql(sql: string, values: readonly unknown[]): Query {
  const known = queries.get(values);
  const isSame =
    known?.display.sql === sql &&
    known.display.values.length === values.length &&
    known.display.values.every((value, index) => Object.is(value, values[index]));
  return isSame ? known.parameterized : { sql, values };
}

/** Records for the diagnostics channel that a result of {@link displaySql} has the SQL of an earlier find. */
export function markCached(sql: string, values: readonly unknown[]): void {
  const { origin } = parameterizedSql(sql, values);
  if (origin) origin.isCached = true;
}

/** Copies the parameters of a statement that may have to wait. The copy has the same parameterized form. */
export function copyValues(sql: string, values: readonly unknown[]): unknown[] {
  const parameterized = parameterizedSql(sql, values);
  if (parameterized.values === values) return copyParameters(values);
  const copy = [...values];
  queries.set(copy, { display: { sql, values: [...values] }, parameterized });
  return copy;
}

/**
 * With `portedFrom`, gives the rows of a query builder the values of that database's driver.
 *
 * @param built the statement and those that followed it
 */
export function convertRows(built: readonly BuiltQuery[], result: FollowedResult): void {
  for (const [at, query] of built.entries()) {
    const { convertRow } = parameterizedSql(...query);
    if (convertRow) (at === 0 ? result : result.following?.[at - 1])?.records.forEach(convertRow);
  }
}

/** Replaces a result of {@link displaySql} with the parameterized form, which stays correct within other SQL. */
export function sentSql([sql, values]: [string, unknown[]]): [string, unknown[]] {
  const parameterized = parameterizedSql(sql, values);
  const sent = [...parameterized.values];
  queries.set(sent, { display: parameterized, parameterized });
  return [parameterized.sql, sent];
}

function replaceNames(
  sql: string,
  parameters: ObjectLiteral,
  write: (value: unknown, isListed: boolean) => string,
): string {
  const template = templates.memo(sql);
  const replacements = template.names.map(({ name, isList: mayBeList, text }) => {
    if (!Object.hasOwn(parameters, name)) return text;
    const value: unknown = parameters[name];
    const isList = mayBeList && Array.isArray(value);
    const toSql = (it: unknown): string =>
      typeof it === 'function' ? String(it()) : write(it, isList);
    return isList ? value.map(toSql).join(', ') : toSql(value);
  });
  // Return the same string each time, so that the caches of later steps need not hash it again.
  if (replacements.every((it) => it === '?')) return template.sql;
  return template.texts.reduce((text, next, at) => text + replacements[at - 1] + next);
}

function toDisplayValue(value: unknown): unknown {
  if (typeof value === 'boolean') return value ? 1 : 0;
  if (value instanceof KeyValue) return value.text;
  return value instanceof Date && !Number.isNaN(value.getTime()) ? formatUtc(value) : value;
}
