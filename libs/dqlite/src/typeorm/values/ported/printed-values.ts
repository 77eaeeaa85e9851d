/** SQL for the text that the original database prints for a stored value. Each expression is NULL for NULL. */
import { exactDecimalSql } from '../numbers.js';
import { isUtc } from '../times.js';
import type { Declaration } from '../value-type.js';

/** A timestamp in the engine's time zone. SQLite's functions would round the fraction to milliseconds. */
export function localTimeSql(value: string, fraction = `substr(${value}, 20)`): string {
  return `(datetime(substr(${value}, 1, 19)${isUtc() ? '' : ", 'localtime'"}) || ${fraction})`;
}

/** MySQL pads the fraction to the column's precision. PostgreSQL trims it, and appends the offset of a `timestamptz`. */
export function printedTimestamp(value: string, column: Declaration): string {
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
export function printedTime(value: string, precision: number): string {
  const padded = `${value} || iif(instr(${value}, '.'), '', '.') || '000000'`;
  return `substr(${padded}, 1, instr(${value} || '.', '.') + ${precision})`;
}

/** Only 15 digits of the float are those of the decimal, so the rest of the scale is filled with zeros. */
export function printedDecimal(stored: string, scale: number | undefined): string {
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

export function printedFloat(value: string, { database, type, scale }: Declaration): string {
  const digits = database === 'mysql' && type === 'float' ? 6 : 15;
  const format = scale === undefined ? `%.${digits}g` : `%.${scale}f`;
  return `iif(${value} IS NULL, NULL, printf('${format}', ${value}))`;
}

/** MySQL joins the members with commas. */
export function printedSet(value: string): string {
  return `iif(${value} = '[]', '', json_extract(replace(${value}, '","', ','), '$[0]'))`;
}

export function printedBoolean(value: string): string {
  return `CASE ${value} WHEN 1 THEN 'true' WHEN 0 THEN 'false' END`;
}

/**
 * PostgreSQL adds a space after each comma and colon outside a string. This splits the text at its quotes, so that those
 * are the even pieces. Meanwhile, the characters 1 and 2, which JSON text never contains, stand for two escapes.
 */
export function printedJsonb(value: string): string {
  const masked = String.raw`replace(replace(ported_json, '\\', char(1)), '\"', char(2))`;
  const pieces = String.raw`json_each('[' || replace(json_quote(${masked}), '\"', '","') || ']')`;
  const spaced = `iif(key % 2, value, replace(replace(value, ',', ', '), ':', ': '))`;
  const text = String.raw`replace(replace(group_concat(${spaced}, '"'), char(1), '\\'), char(2), '\"')`;
  return `(SELECT iif(ported_json IS NULL, NULL, ${text}) FROM (SELECT ${value} AS ported_json), ${pieces})`;
}

/** {@link printedJsonb} takes about 50 times as long as LIKE, so this skips it if no added space can affect the pattern. */
export function searchedJsonb(value: string, pattern: string): string {
  const maySpanSpace = ['*,*', '*["%_*?]:*', '*[%*] *'].map((it) => `(${pattern}) GLOB '${it}'`);
  return `iif(${maySpanSpace.join(' OR ')}, ${printedJsonb(value)}, ${value})`;
}
