/**
 * SQLite's operators and functions see the stored form of a value, such as the UTC text of a timestamp. This file decides
 * whether an operation gets the value as it is, gets another form of it, needs the application's permission, or is rejected.
 */
import type { Column } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { isUtc } from '../times.js';
import { untranslated } from './untranslated.js';
import {
  checked,
  type Declaration,
  type Family,
  familyOf,
  needs,
  type ValueType,
} from '../value-type.js';
import { exactDecimalSql } from '../numbers.js';

/**
 * What an operation does with a value. A family means that it converts the value to a type of that family.
 *
 * - `search` reads its text in LIKE, or in a text function of MySQL. `concatenation` reads it in `||` or CONCAT().
 * - `stored` is a text function for which PostgreSQL would need a cast, so the call was written for SQLite.
 * - `embedding` makes it a part of a JSON document.
 */
export type Use =
  | Family
  | 'search'
  | 'concatenation'
  | 'stored'
  | 'arithmetic'
  | 'embedding'
  | 'other';

export interface Operation {
  readonly use: Use;
  /** Precedes "the column" in an error. */
  readonly label: string;
  /** The SQL that names a difference. */
  readonly fragment: string;
  /** The SQL of the pattern of a search. */
  readonly pattern?: string | undefined;
}

interface Treatment {
  /** Converts the SQL of the stored value. */
  readonly convert?: (value: string) => string;
  /** How the result can still differ, and what to write instead. */
  readonly difference?: string;
}

const AS_STORED: Treatment = {};
const READS_TEXT = /^(?:text|search|concatenation)$/;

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

/**
 * @param value the SQL of the column's value
 * @returns the SQL to which the operation must be applied
 * @throws DqliteError `MISUSE` if the result would be wrong for ordinary data
 */
export function operandSql(
  { type, origin }: Column,
  value: string,
  operation: Operation,
  editor: StatementEditor,
): string {
  if (type === undefined) return value;
  const treatment = treatmentOf(type, operation, origin !== undefined, editor.kind === 'write');
  const isDiscarded = treatment?.convert !== undefined && editor.kind === 'view';
  // The day of a timestamp would be that of UTC.
  if (treatment === undefined || (isDiscarded && !READS_TEXT.test(operation.use)))
    throw unsupported(operation.label, type);
  const difference = isDiscarded
    ? `a view reads ${type.declaration.name} as it is stored. ${ADVICE[familyOf(type)]}`
    : treatment.difference;
  if (difference !== undefined) editor.addDifference(operation.fragment, difference);
  return treatment.convert?.(value) ?? value;
}

export function unsupported(label: string, type: ValueType): Error {
  return untranslated(`${label} the column ${type.declaration.name}`, ADVICE[familyOf(type)]);
}

/**
 * @param isStored whether the value comes directly from a table
 * @returns undefined to reject the operation
 */
function treatmentOf(
  type: ValueType,
  { use, pattern }: Operation,
  isStored: boolean,
  isWrite: boolean,
): Treatment | undefined {
  const family = familyOf(type);
  const column = type.declaration;
  const { database, type: name, precision } = column;
  const isNumeric = use === 'number' || use === 'arithmetic';
  const isPostgres = database === 'postgres';
  // Not the argument of a text function, whose result a statement may store in the same column again.
  const isPrinted = READS_TEXT.test(use) && (use !== 'search' || pattern !== undefined);
  if (use === family) return AS_STORED;
  switch (family) {
    case 'timestamp':
      return ofTimestamp(column, use);
    case 'json':
      // PostgreSQL's operator `-` removes a key.
      if (isNumeric)
        return isPostgres && use === 'arithmetic' ? undefined : ofJsonNumber(column, isWrite);
      if (isPostgres) return ofPostgresJson(column, use, isStored, pattern);
      return READS_TEXT.test(use) ? { difference: MYSQL_JSON_TEXT } : undefined;
    case 'array':
      if (!isPostgres && isPrinted && column.element?.type === 'enum')
        return { convert: printedSet };
      if (use === 'search') return { difference: ARRAY_TEXT };
      return isPostgres && !isNumeric && !READS_TEXT.test(use) ? AS_STORED : undefined;
    case 'number':
      return READS_TEXT.test(use) ? ofNumberAsText(column, use) : AS_STORED;
    case 'time':
      if (!isPostgres && precision && isPrinted)
        return { convert: (value) => printedTime(value, precision) };
      return isNumeric ? undefined : AS_STORED;
    default:
      // MySQL computes with the position of a member.
      return isNumeric && (family === 'date' || (name === 'enum' && !isPostgres))
        ? undefined
        : AS_STORED;
  }
}

const UTC_TEXT =
  "SQLite reads the timestamp as UTC text with milliseconds; write strftime(format, column, 'localtime')";
const ARRAY_TEXT =
  'SQLite reads the array or set as JSON text, so its punctuation differs; search its elements with json_each(), or use ArrayContains()';
/** MySQL and MariaDB print different text. */
const MYSQL_JSON_TEXT =
  'SQLite prints JSON without spaces, and with sorted keys; read a value with json_extract()';

function ofTimestamp(column: Declaration, use: Use): Treatment | undefined {
  if (READS_TEXT.test(use)) return { convert: (value) => printedTimestamp(value, column) };
  if (use === 'date' || use === 'time') return isUtc() ? AS_STORED : { convert: localTimeSql };
  if (use === 'stored' && isUtc()) return AS_STORED;
  return use === 'stored' || use === 'embedding' ? { difference: UTC_TEXT } : undefined;
}

function ofPostgresJson(
  { type }: Declaration,
  use: Use,
  isStored: boolean,
  pattern: string | undefined,
): Treatment | undefined {
  // The type `json` keeps its text. For `jsonb`, the operator `||` merges documents.
  if (use === 'concatenation' && type === 'jsonb') return undefined;
  if (type === 'json' || !READS_TEXT.test(use)) return AS_STORED;
  // The conversion is a subquery, which cannot contain a window function.
  if (!isStored)
    return { difference: 'SQLite prints JSON without spaces; read a value with json_extract()' };
  return { convert: (value) => (pattern ? searchedJsonb(value, pattern) : printedJsonb(value)) };
}

/** As in the original database, a write fails for a document, so that it cannot replace one with a number. */
function ofJsonNumber(column: Declaration, isWrite: boolean): Treatment {
  if (!isWrite)
    return {
      difference:
        'SQLite reads any other JSON value than a number as 0; read the number with json_extract()',
    };
  const invalid = needs(column, 'a number for this expression');
  return { convert: (value) => checked(`typeof(${value}) != 'text'`, value, invalid) };
}

function ofNumberAsText(column: Declaration, use: Use): Treatment | undefined {
  const { database, type, scale } = column;
  // PostgreSQL's CONCAT() and `||` print a boolean differently.
  if (type === 'boolean') return use === 'concatenation' ? undefined : { convert: printedBoolean };
  if (type === 'float' || type === 'double') {
    const convert = (value: string): string => printedFloat(value, column);
    const difference =
      "SQLite prints at most 15 digits of a float, and other exponents; write printf('%.2f', column) with the digits that you need";
    return { convert, ...(scale === undefined && { difference }) };
  }
  if (type !== 'decimal' && scale === undefined) return AS_STORED;
  const convert = (value: string): string => printedDecimal(value, scale);
  const difference =
    "a numeric without a precision has no trailing zeros; declare a precision and a scale, or write printf('%.2f', column)";
  return { convert, ...(scale === undefined && database === 'postgres' && { difference }) };
}

// SQL for the text that the original database prints for a stored value. Each expression is NULL for NULL.

/** A timestamp in the engine's time zone. SQLite's functions would round the fraction to milliseconds. */
function localTimeSql(value: string, fraction = `substr(${value}, 20)`): string {
  return `(datetime(substr(${value}, 1, 19)${isUtc() ? '' : ", 'localtime'"}) || ${fraction})`;
}

/** MySQL pads the fraction to the column's precision. PostgreSQL trims it, and appends the offset of a `timestamptz`. */
function printedTimestamp(value: string, column: Declaration): string {
  const { database, type, precision = 0 } = column;
  if (database === 'mysql') {
    const padded = `substr(substr(${value}, 20) || '000', 1, ${precision + 1})`;
    return localTimeSql(value, precision === 0 ? "''" : padded);
  }
  const text = localTimeSql(value, `rtrim(rtrim(substr(${value}, 20), '0'), '.')`);
  if (type !== 'timestamptz') return text;
  if (isUtc()) return `(${text} || '+00')`;
  const seconds = `(strftime('%s', ${value}, 'localtime') - strftime('%s', ${value}))`;
  const offset = `printf('%+03d:%02d', ${seconds} / 3600, abs(${seconds}) / 60 % 60)`;
  return `(${text} || replace(${offset}, ':' || '00', ''))`;
}

/** MySQL pads the fraction. */
function printedTime(value: string, precision: number): string {
  const padded = `${value} || iif(instr(${value}, '.'), '', '.') || '000000'`;
  return `substr(${padded}, 1, instr(${value} || '.', '.') + ${precision})`;
}

/** Only 15 digits of the float are those of the decimal, so the rest of the scale is filled with zeros. */
function printedDecimal(stored: string, scale: number | undefined): string {
  const value = exactDecimalSql(stored, scale);
  const available = `max(1, 14 - substr(printf('%.14e', abs(${value})), 18))`;
  if (scale === undefined) {
    const trimmed = `rtrim(rtrim(printf('%.*f', ${available}, ${value}), '0'), '.')`;
    return `iif(typeof(${value}) = 'real', ${trimmed}, ${value} || '')`;
  }
  const places = `min(${scale}, ${available})`;
  const text = `printf('%.*f', ${places}, ${value}) || substr('${'0'.repeat(scale)}', ${places} + 1)`;
  return `iif(${stored} IS NULL, NULL, ${text})`;
}

function printedFloat(value: string, { database, type, scale }: Declaration): string {
  const digits = database === 'mysql' && type === 'float' ? 6 : 15;
  const format = scale === undefined ? `%.${digits}g` : `%.${scale}f`;
  return `iif(${value} IS NULL, NULL, printf('${format}', ${value}))`;
}

/** MySQL joins the members with commas. */
function printedSet(value: string): string {
  return `iif(${value} = '[]', '', json_extract(replace(${value}, '","', ','), '$[0]'))`;
}

function printedBoolean(value: string): string {
  return `CASE ${value} WHEN 1 THEN 'true' WHEN 0 THEN 'false' END`;
}

/**
 * PostgreSQL adds a space after each comma and colon outside a string. This splits the text at its quotes, so that those
 * are the even pieces. Meanwhile, the characters 1 and 2, which JSON text never contains, stand for two escapes.
 */
function printedJsonb(value: string): string {
  const masked = String.raw`replace(replace(ported_json, '\\', char(1)), '\"', char(2))`;
  const pieces = String.raw`json_each('[' || replace(json_quote(${masked}), '\"', '","') || ']')`;
  const spaced = `iif(key % 2, value, replace(replace(value, ',', ', '), ':', ': '))`;
  const text = String.raw`replace(replace(group_concat(${spaced}, '"'), char(1), '\\'), char(2), '\"')`;
  return `(SELECT iif(ported_json IS NULL, NULL, ${text}) FROM (SELECT ${value} AS ported_json), ${pieces})`;
}

/** {@link printedJsonb} takes about 50 times as long as LIKE, so this skips it if no added space can affect the pattern. */
function searchedJsonb(value: string, pattern: string): string {
  const maySpanSpace = ['*,*', '*["%_*?]:*', '*[%*] *'].map((it) => `(${pattern}) GLOB '${it}'`);
  return `iif(${maySpanSpace.join(' OR ')}, ${printedJsonb(value)}, ${value})`;
}
