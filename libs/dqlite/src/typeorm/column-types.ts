/** Which SQL types columns are declared with, and how their values come back as what the entity declares. */
import 'reflect-metadata';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DqliteError } from '../errors/index.js';

/**
 * dqlite's wire protocol changes values of columns whose declaration is BOOLEAN, DATE, DATETIME or TIMESTAMP and nothing
 * else: NULL comes back as false or '', and a value of another class stops the server (rule 11).
 * These mean the same to SQLite and nothing to the protocol. TypeORM's own driver reads the sign as no precision.
 */
const SAFE_DECLARATIONS: Readonly<Record<string, string>> = {
  boolean: 'bool',
  date: 'date(+0)',
  datetime: 'datetime(+3)',
  timestamp: 'timestamp(+3)',
};

/** How columns of these types have been declared before; such tables are as good as new ones. */
const FORMER_DECLARATIONS: Readonly<Record<string, string>> = {
  date: 'text',
  datetime: 'text',
  int8: 'bigint',
};

/** Now, in UTC with milliseconds, in SQL; SQLite's CURRENT_TIMESTAMP has seconds only. */
export const NOW = "strftime('%Y-%m-%d %H:%M:%f', 'now')";

/** The declaration used instead of `type`, or `type` itself: also a class, which TypeORM refuses with a clear sentence. */
export function safeDeclaration(type: string): string {
  return SAFE_DECLARATIONS[`${type}`.toLowerCase()] ?? type;
}

/** The type, as TypeORM calls it, of a column that is declared as `declaration`. */
export function declaredType(declaration: string): string {
  const known = Object.entries(SAFE_DECLARATIONS).find(([, safe]) => safe === declaration);
  return known?.[0] ?? declaration;
}

/** Whether a column that is declared as `declared` holds what one of `type` does, though it is declared otherwise today. */
export function wasDeclaredAs(type: string, declared: string): boolean {
  return FORMER_DECLARATIONS[type] === declared;
}

/** Whether the column holds 64-bit integers: `@Column('bigint')`, `'int8'`, or a property declared `bigint`. */
export function isBigint(column: { readonly type?: unknown }): boolean {
  return column.type === 'bigint' || column.type === 'int8' || column.type === BigInt;
}

/**
 * What a property declared in TypeScript expects of a 64-bit integer. `unknown`: a number while that is exact, as on
 * TypeORM's SQLite drivers, and otherwise its digits as text, as on its other drivers, which JSON carries unchanged.
 */
type IntegerForm = 'bigint' | 'number' | 'string' | 'unknown';
const forms = new WeakMap<ColumnMetadata, IntegerForm>();

/**
 * Brings a value of the driver into the form that TypeORM's own conversion expects.
 *
 * @throws DqliteError `MISUSE` for an integer in a property declared `number`, which would lose digits
 */
export function fromDriver(value: unknown, column: ColumnMetadata): unknown {
  if (value === null || value === undefined) return value;
  if (isBigint(column) || typeof value === 'bigint') return toForm(value, formOf(column), column);
  if (column.type === 'date')
    return value instanceof Date ? value.toISOString().slice(0, 10) : value;
  if (column.type === 'datetime' || column.type === Date) return toDate(value);
  return value;
}

/** Text without a zone is UTC; numbers are a time since 1970, and text where the column is. */
export function toDate(value: unknown): unknown {
  if (typeof value === 'number') return ofNumber(value);
  if (typeof value !== 'string') return value;
  if (/^-?\d+$/.test(value)) return ofNumber(Number(value));
  const match = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)\s*(Z|[+-]\d\d:?\d\d)?$/.exec(
    value,
  );
  if (!match) return value;
  const [, day = '', time = '', zone = 'Z'] = match;
  return new Date(`${day}T${time}${zone}`);
}

/** Seconds, as dqlite and members in Go store them, up to the year 5138; beyond, milliseconds, as JavaScript does. */
function ofNumber(time: number): Date {
  return new Date(Math.abs(time) < 1e11 ? time * 1000 : time);
}

function toForm(value: unknown, form: IntegerForm, column: ColumnMetadata): unknown {
  // A large one from TypeORM's cache, where it is text.
  if (form === 'bigint' && typeof value === 'string' && /^-?\d+$/.test(value)) return BigInt(value);
  if (typeof value !== 'number' && typeof value !== 'bigint') return value;
  switch (form) {
    case 'bigint':
      return typeof value === 'number' && !Number.isInteger(value) ? value : BigInt(value);
    case 'string':
      return `${value}`;
    case 'unknown':
      return typeof value === 'bigint' ? `${value}` : value;
    case 'number':
      if (typeof value === 'bigint') {
        if (BigInt(Number(value)) === value) return Number(value);
        throw new DqliteError('MISUSE', {
          what: `The column ${column.propertyPath}`,
          reason: `it holds ${value}, which a number cannot hold; declare the property as bigint`,
        });
      }
      return value;
  }
}

function formOf(column: ColumnMetadata): IntegerForm {
  const known = forms.get(column);
  if (known) return known;
  const form = declaredForm(column);
  forms.set(column, form);
  return form;
}

/** By the property's type as the decorators recorded it, which they do not for `string | null`, nor for an EntitySchema. */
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
