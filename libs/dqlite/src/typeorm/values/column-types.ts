/**
 * Chooses the SQL types that columns are declared with, and converts stored values to the types of the entity's
 * properties.
 */
import 'reflect-metadata';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DqliteError } from '../../errors/index.js';

/**
 * dqlite's wire protocol converts the values of columns that are declared exactly BOOLEAN, DATE, DATETIME or TIMESTAMP.
 * NULL comes back as false or '', and reading a value of another storage class crashes the server (dqlite-protocol.md,
 * rule 11). These declarations are equivalent for SQLite, but the protocol ignores them. TypeORM's own driver reads a
 * signed number as no precision.
 */
const SAFE_DECLARATIONS: Readonly<Record<string, string>> = {
  boolean: 'bool',
  date: 'date(+0)',
  datetime: 'datetime(+3)',
  timestamp: 'timestamp(+3)',
};

/** How earlier releases declared columns of these types. Such columns need no migration. */
const FORMER_DECLARATIONS: Readonly<Record<string, string>> = {
  date: 'text',
  datetime: 'text',
  int8: 'bigint',
};

/** An SQL expression for the current UTC time with milliseconds. SQLite's CURRENT_TIMESTAMP has only seconds. */
export const NOW = "strftime('%Y-%m-%d %H:%M:%f', 'now')";

/**
 * The declaration to use for `type`. At run time `type` can be a class, which is passed on so that TypeORM reports it.
 */
export function safeDeclaration(type: string): string {
  return SAFE_DECLARATIONS[`${type}`.toLowerCase()] ?? type;
}

/** TypeORM's name for the type of a column that is declared as `declaration`. */
export function declaredType(declaration: string): string {
  const known = Object.entries(SAFE_DECLARATIONS).find(([, safe]) => safe === declaration);
  return known?.[0] ?? declaration;
}

/** Whether `declared` is how an earlier release declared columns of `type`. */
export function wasDeclaredAs(type: string, declared: string): boolean {
  return FORMER_DECLARATIONS[type] === declared;
}

/** Whether the column holds 64-bit integers: `@Column('bigint')`, `'int8'`, or a property declared `bigint`. */
export function isBigint(column: { readonly type?: unknown }): boolean {
  return column.type === 'bigint' || column.type === 'int8' || column.type === BigInt;
}

/**
 * The TypeScript type of a property that holds a 64-bit integer. For `unknown`, the value is a number if that is exact,
 * as on TypeORM's SQLite drivers. Otherwise it is a string of digits, as on its other drivers, which survives JSON
 * unchanged.
 */
type IntegerForm = 'bigint' | 'number' | 'string' | 'unknown';
const forms = new WeakMap<ColumnMetadata, IntegerForm>();

/**
 * Converts a value from the engine to the form that TypeORM's own conversion expects.
 *
 * @throws DqliteError `MISUSE` if an integer would lose precision in a property declared `number`
 */
export function fromDriver(value: unknown, column: ColumnMetadata): unknown {
  if (value === null || value === undefined) return value;
  if (column.type === 'datetime' || column.type === Date) return readTime(value, column);
  if (isBigint(column) || typeof value === 'bigint') return toForm(value, formOf(column), column);
  if (column.type === 'date')
    return value instanceof Date ? value.toISOString().slice(0, 10) : value;
  return value;
}

/** A transformer gets back the number that it has stored, even from a text column. */
export function readTime(stored: unknown, { transformer }: ColumnMetadata): unknown {
  if (transformer === undefined) return toDate(stored);
  if (typeof stored !== 'string') return stored;
  return /^-?\d+(?:\.\d+)?$/.test(stored) ? Number(stored) : toDate(stored);
}

/**
 * Parses a stored time. A string without a zone is UTC. A number is a Unix time, and so is a string of digits from a
 * text column.
 */
export function toDate(value: unknown): unknown {
  if (typeof value === 'number') return fromUnixTime(value);
  if (typeof value !== 'string') return value;
  if (/^-?\d+$/.test(value)) return fromUnixTime(Number(value));
  const match = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)\s*(Z|[+-]\d\d:?\d\d)?$/.exec(
    value,
  );
  if (!match) return value;
  const [, day = '', time = '', zone = 'Z'] = match;
  return new Date(`${day}T${time}${zone}`);
}

/**
 * Reads seconds, as dqlite and Go members store them, up to the year 5138. Larger values are JavaScript's milliseconds.
 */
function fromUnixTime(time: number): Date {
  return new Date(Math.abs(time) < 1e11 ? time * 1000 : time);
}

function toForm(value: unknown, form: IntegerForm, column: ColumnMetadata): unknown {
  // Parse a string, because TypeORM's query cache stores a large integer as a string.
  if (form === 'bigint' && typeof value === 'string' && /^-?\d+$/.test(value)) return BigInt(value);
  if (typeof value !== 'number' && typeof value !== 'bigint') return value;
  if (form === 'bigint')
    return typeof value === 'number' && !Number.isInteger(value) ? value : BigInt(value);
  if (form === 'string') return `${value}`;
  if (typeof value === 'number') return value;
  if (form === 'unknown') return `${value}`;
  if (BigInt(Number(value)) === value) return Number(value);
  throw new DqliteError('MISUSE', {
    what: `The column ${column.propertyPath}`,
    reason: `it holds ${value}, which a number cannot represent exactly; declare the property as bigint`,
  });
}

/** The TypeScript type in which the column returns an integer beyond 2^53. */
export function formOf(column: ColumnMetadata): IntegerForm {
  return forms.getOrInsertComputed(column, declaredForm);
}

/**
 * Uses the property type from the decorator metadata, which is unavailable for `string | null` and for an EntitySchema.
 */
function declaredForm(column: ColumnMetadata): IntegerForm {
  const owner = column.embeddedMetadata?.type ?? column.target;
  const kind: unknown = column.type;
  if (kind === Number) return 'number';
  if (kind === BigInt) return 'bigint';
  if (typeof owner !== 'function') return 'unknown';
  const prototype: unknown = owner.prototype;
  if (typeof prototype !== 'object' || prototype === null) return 'unknown';
  const type: unknown = Reflect.getMetadata('design:type', prototype, column.propertyName);
  if (type === BigInt) return 'bigint';
  if (type === String) return 'string';
  return type === Number ? 'number' : 'unknown';
}
