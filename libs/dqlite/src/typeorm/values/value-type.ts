/** The conversion of one column type, and the helpers that all conversions share. */
import { DateUtils } from '../compat/utilities.js';
import type { Codec } from './mapped-types.js';
import { type InvalidKind, InvalidValue } from './parameters.js';
import { raiseInvalid } from './value-errors.js';

/** The database that an application was written for. */
export type PortedFrom = 'postgres' | 'mysql';

/** The database whose results a query must have. It is `sqlite` without the option `portedFrom`. */
export type Dialect = PortedFrom | 'sqlite';

/** A column as the original database declares it. */
export interface Declaration {
  readonly database: Dialect;
  /** The entity and the property, for error messages. */
  readonly name: string;
  /** One name for all synonyms of the type. */
  readonly type: string;
  readonly length?: number | undefined;
  readonly precision?: number | undefined;
  readonly scale?: number | undefined;
  readonly unsigned?: boolean;
  readonly members?: readonly (string | number)[] | undefined;
  /** The type and the members of an array's elements. */
  readonly element?: Pick<Declaration, 'type' | 'members'>;
}

/**
 * Each value has exactly one stored form, so that SQLite's own comparisons, indexes and unique constraints give the
 * result of the original database. No function is called with null or undefined.
 */
export interface ValueType extends Codec {
  readonly declaration: Declaration;
  /**
   * The stored form of a value that is compared with the column. Unlike `encode()`, it ignores the declared length and
   * precision.
   *
   * @param isWrite whether the statement changes rows. MySQL tolerates a malformed operand only in a query.
   */
  operand(value: unknown, isWrite: boolean): unknown;
  /** What the database's driver returns for a stored value. `decode()` accepts both. */
  driverValue(stored: unknown): unknown;
  /**
   * The equivalent of `encode()` in SQL, for a value that the statement computes. Without it, a statement can assign
   * only a constant, or a column of the same type.
   */
  encodeSql?(computed: ComputedValue): string;
  /** Whether the stored values sort differently than in the original database. */
  readonly isUnordered?: boolean;
}

/** A value that an SQL expression assigns to a column. It is not NULL. */
export interface ComputedValue {
  /** SQL for the value, which may be repeated. */
  readonly value: string;
  /** SQL for the column's value before the statement. */
  readonly previous: string;
  /** The numeric literals of the expression. */
  readonly literals: readonly string[];
  /** Whether a time is in the local zone, and not in UTC. */
  readonly isLocal?: boolean;
}

/** By default, an operand is converted like a stored value, and a value is returned as it is stored. */
export function valueType(
  declaration: Declaration,
  parts: Partial<ValueType> & Pick<ValueType, 'encode'>,
): ValueType {
  const { encode, driverValue = (stored: unknown): unknown => stored } = parts;
  return { declaration, operand: encode, driverValue, decode: driverValue, ...parts };
}

/** The message omits the value, which may be long or secret. */
export function needs({ name }: Declaration, expected: string, kind?: InvalidKind): InvalidValue {
  return new InvalidValue(`the column ${name} needs ${expected}`, kind);
}

/** SQL that yields `result` if `condition` holds, and fails the statement otherwise. */
export function checked(condition: string, result: string, invalid: InvalidValue): string {
  return `CASE WHEN ${condition} THEN ${result} ELSE ${raiseInvalid(invalid)} END`;
}

/** The text that the database's driver sends for a parameter, or undefined if it is not a single value. */
export function parameterText(value: unknown, { database }: Declaration): string | undefined {
  if (typeof value === 'boolean' && database === 'mysql') return value ? '1' : '0';
  if (typeof value !== 'object' || value === null) return String(value);
  if (value instanceof Date) return localText(value, database);
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  return database === 'postgres' && !Array.isArray(value) ? JSON.stringify(value) : undefined;
}

function localText(date: Date, database: Dialect): string | undefined {
  // Reject other years, of which TypeORM would keep only the last four digits.
  if (!(date.getFullYear() >= 1 && date.getFullYear() <= 9999)) return undefined;
  const day = DateUtils.mixedDateToDateString(date);
  const time = `${DateUtils.mixedDateToTimeString(date)}.${padded(date.getMilliseconds(), 3)}`;
  if (database === 'mysql') return `${day} ${time}`;
  return `${day}T${time}${offsetText(-date.getTimezoneOffset())}`;
}

/** Formats the minutes east of UTC, as in `+05:30`. */
export function offsetText(minutes: number): string {
  const size = Math.abs(minutes);
  return `${minutes < 0 ? '-' : '+'}${padded(size / 60, 2)}:${padded(size % 60, 2)}`;
}

export function padded(value: number, digits: number): string {
  return String(Math.floor(value)).padStart(digits, '0');
}

export type Family = 'timestamp' | 'date' | 'time' | 'json' | 'array' | 'number' | 'text';

const FAMILIES: readonly (readonly [types: RegExp, family: Family])[] = [
  [/^(?:datetime|timestamp)/, 'timestamp'],
  [/^date$/, 'date'],
  [/^time/, 'time'],
  [/json/, 'json'],
  [/^array$/, 'array'],
  [/^(?:\w*int|integer|year|boolean|decimal|float|double|number)$/, 'number'],
];

export function familyOf({ declaration }: ValueType): Family {
  return FAMILIES.find(([types]) => types.test(declaration.type))?.[1] ?? 'text';
}

/** Whether the stored text differs from the text that the original database prints. */
export function isEncoded(type: ValueType | undefined): boolean {
  return type !== undefined && /^(?:timestamp|json|array)$/.test(familyOf(type));
}
