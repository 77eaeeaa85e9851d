/**
 * SQLite's operators and functions see the stored form of a value, such as the UTC text of a timestamp. This file decides
 * which of them still give the original database's result. It rejects all others.
 */
import { currentDate } from '../../timers.js';
import type { Column } from './scope.js';
import { untranslated } from './untranslated.js';
import type { ValueType } from './value-type.js';

/** The types of one family can be compared with each other. */
export type Family = 'timestamp' | 'date' | 'time' | 'json' | 'array' | 'number' | 'text';

const FAMILIES: readonly (readonly [types: RegExp, family: Family])[] = [
  [/^(?:datetime|timestamp)/, 'timestamp'],
  [/^date$/, 'date'],
  [/^time/, 'time'],
  [/json/, 'json'],
  [/^array$/, 'array'],
  [/^(?:\w*int|integer|year|boolean|decimal|float|double|number)$/, 'number'],
];

const ADVICE: Readonly<Record<Family, string>> = {
  timestamp:
    "SQLite stores it as UTC text; use date(column, 'localtime') for its day, datetime(day, 'utc') for the start of a day, datetime('now', '-7 days') for a relative time, strftime() for text, and use julianday() for a difference",
  date: 'SQLite stores it as text, and would not compute a valid date; use julianday(), or date() with a modifier',
  time: 'SQLite stores it as text without trailing zeros; use strftime(), or time() with a modifier',
  json: 'SQLite stores it as JSON text; use json_patch() to merge objects, json_set(), json_remove() or json_extract(), and json(column) to embed it',
  array:
    "SQLite stores it as a JSON array; use json_insert(coalesce(column, '[]'), '$[#]', value), json_each(), or an operator such as ArrayContains()",
  number: 'SQLite would print the value differently; use printf() or CASE',
  text: "SQLite would use the member's text instead of its position; use CASE",
};

export function familyOf({ declaration }: ValueType): Family {
  return FAMILIES.find(([types]) => types.test(declaration.type))?.[1] ?? 'text';
}

/** Whether the stored text differs from the text that the original database prints. */
export function isEncoded(type: ValueType | undefined): boolean {
  return type !== undefined && /^(?:timestamp|json|array)$/.test(familyOf(type));
}

/** Whether the stored form of a timestamp is also its local time. */
export function isUtc(): boolean {
  const year = currentDate().getFullYear();
  return [0, 6].every((month) => new Date(year, month).getTimezoneOffset() === 0);
}

/**
 * @param operation the upper-case name of a function or an operator, or the family to which it converts the value
 * @param label how the error names the operation
 * @throws DqliteError `MISUSE` unless the operation is known to give the original's result
 */
export function requireSupported(column: Column, operation: string, label: string): void {
  const { type, origin } = column;
  if (type === undefined || supports(type, operation, origin !== undefined)) return;
  throw unsupported(label, type);
}

export function unsupported(label: string, type: ValueType): Error {
  return untranslated(`${label} the column ${type.declaration.name}`, ADVICE[familyOf(type)]);
}

/** @param isStored whether the value comes directly from a table */
function supports(type: ValueType, operation: string, isStored: boolean): boolean {
  const family = familyOf(type);
  const { database, type: name, precision } = type.declaration;
  const isPostgres = database === 'postgres';
  if (operation === family) return true;
  switch (family) {
    case 'timestamp':
      return /^(?:DATE|TIME|SUBSTR(?:ING)?|LIKE|UPPER|LOWER)$/i.test(operation) && isUtc();
    case 'json':
    case 'array':
      // PostgreSQL has no text functions for these types, so such a call was written for SQLite.
      if (operation === 'text') return isPostgres && name === 'json';
      return isPostgres && operation !== 'number';
    case 'date':
      return operation !== 'number';
    case 'time':
      // MySQL pads the fraction.
      return operation !== 'number' && !(operation === 'text' && !isPostgres && precision);
    case 'number': {
      const printsDifferently = name === 'boolean' || /^(?:decimal|float|double)$/.test(name);
      return !(/^(?:text|json)$/.test(operation) && isStored && printsDifferently);
    }
    default:
      return !(operation === 'number' && name === 'enum' && !isPostgres);
  }
}
