/** SQLite compares dates as text, so a value must have the form that its column stores. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { quoteAlways } from '../../../sql/sql-names.js';
import { toDate } from '../column-types.js';
import { ApplyValueTransformers, DateUtils } from '../../compat/utilities.js';
import { formatUtc, InvalidValue, KeyValue } from '../parameters.js';
import { mappedType } from '../mapped-types.js';
import { dateType, isUtc, timestampType } from '../times.js';
import { type Declaration, needs, valueType } from '../value-type.js';
import type { ExactType } from './exact-type.js';

const DAY = /^\d{4}-\d\d-\d\d$/;
/** These days exist in every month, and need no parser. */
const VALID_DAY = /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])$/;
/** The forms of SQLite's date functions, which are in UTC. */
const SQL_TIME = /^\d{4}-\d\d-\d\d \d\d:\d\d(?::\d\d(?:\.\d+)?)?$/;
/** A year, a month or a day. */
const PERIOD = /^\d{4}(?:-\d\d){0,2}$/;
/** Shorter numbers may be a year or a day, such as 20260131. */
const UNIX_TIME = /^(?:0|\d{9,13})$/;
/** Text that is not a date, but has a clear position among the dates, such as '', '2026-01' or '2026-02-31'. */
const BOUND = /^(?:9999-99-99|\d{4}-(?:0\d|1[0-2])(?:-[0-3]\d(?:[ T][\d:.]+Z?)?)?)?$/;
const MONTH = String.raw`(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*`;
/** The day in other text that `new Date()` reads. A month needs its name or the ISO order, or it could be the day. */
const WRITTEN_DAY = new RegExp(
  String.raw`^\d{4}-\d\d-\d\d(?= )|\b(?:\d\d?\W+${MONTH}|${MONTH}(?:\W+\d\d?)?)\W+\d{4}\b`,
  'i',
);

const INVALID_DATE = new InvalidValue('it is an invalid date', 'time');

export function exactTimestamp(declaration: Declaration, column?: ColumnMetadata): ExactType {
  const parser = timestampType({ ...declaration, database: 'postgres', type: 'timestamptz' });
  // A type of PostgreSQL or MySQL, such as `timestamp`.
  const isMapped = mappedType(column?.type) !== undefined;
  const hasTransformer = transformerOf(column) !== undefined;
  // Only a transformer knows the unit of its numbers.
  const isOpaque = (value: unknown): boolean => hasTransformer && isNumber(value);
  const needsZone = needs(
    declaration,
    'a Date, or text with a zone such as 2026-01-31T12:00:00+01:00, because this text could be local time or UTC',
    'time',
  );
  /** TypeORM reads these forms as local time, but raw results and SQLite's functions have them in UTC. */
  const checkZone = (value: unknown): InvalidValue | undefined => {
    if (typeof value !== 'string') return undefined;
    const isAmbiguous = SQL_TIME.test(value) || (isMapped && PERIOD.test(value));
    return isAmbiguous && !isUtc() ? needsZone : undefined;
  };
  /** As in TypeORM, a time without a zone is local, and a day starts in UTC. */
  const parse = (value: unknown): unknown => {
    if (typeof value !== 'string') return value;
    const date = new Date(value);
    if (date.toJSON() === value) return date;
    const text = value.replace(/^\d{4}-\d\d$/, '$&-01');
    const parsed = toDate(parser.encode(DAY.test(text) ? `${text} 00:00Z` : text));
    return parsed instanceof Date || !hasValidDay(value) ? parsed : date;
  };
  /** Applications and TypeORM use raw results as the parameters of further queries. */
  const instantOf = (value: unknown): unknown => {
    if (typeof value !== 'string') return isNumber(value) ? toDate(Number(value)) : value;
    if (UNIX_TIME.test(value)) return toDate(value);
    if (PERIOD.test(value)) return parse(`${value}-01-01`.slice(0, 10));
    // The parser would round to microseconds.
    const text = value.replace(/(:\d\d\.\d{3})\d+/, '$1');
    return parse(SQL_TIME.test(text) ? `${text}Z` : text);
  };
  const operand = (value: unknown): unknown => {
    const date = instantOf(value);
    if (!(date instanceof Date)) return boundOf(value) ?? date;
    if (Number.isNaN(date.getTime())) return isOpaque(value) ? value : INVALID_DATE;
    const digits = typeof value === 'string' && /:\d\d\.\d{3}(\d{1,6})/.exec(value)?.[1];
    const rest = digits && Number(digits) ? `${digits.padEnd(6, '0')}Z` : '';
    return beyondYears(date.getUTCFullYear()) ?? formatUtc(date) + rest;
  };
  // SQL may have stored times in the zone of the operand, or as Unix times.
  const lowest = (value: unknown): unknown => {
    const time = operand(value);
    if (typeof time !== 'string') return time;
    if (isNumber(value)) return value;
    if (typeof value === 'string' && UNIX_TIME.test(value)) return Number(value);
    const day = dayOfOtherZone(value, time);
    return day && day <= time
      ? day
      : time.slice(0, 23).replace(/(?<=.{9})[ :.0]+$|-01 [:.0]+$/, '');
  };
  const highest = (value: unknown): unknown => {
    const time = operand(value);
    if (typeof time !== 'string') return time;
    const day = dayOfOtherZone(value, time);
    return `${day && day >= time.slice(0, 10) ? day : time.slice(0, 19).replace(' ', 'T')}~`;
  };
  const type = valueType(declaration, {
    prepare: (value) => checkZone(value) ?? parse(value),
    encode(value) {
      const date = isOpaque(value) ? value : instantOf(value);
      if (!(date instanceof Date)) return date;
      const stored = invalidYear(date.getUTCFullYear(), declaration) ?? formatUtc(date);
      return isNumber(value) ? asKey(stored, value, column) : stored;
    },
    operand,
  });
  return {
    ...type,
    lowest,
    highest,
    // Numbers sort before all text, and ISO text after the other times of its day.
    tighten(value, isUpper) {
      const wide = isUpper ? highest(value) : lowest(value);
      if (typeof wide !== 'string') return { tight: wide, edge: wide };
      if (!isUpper) return { tight: wide.replace(' ', 'T'), edge: `${wide.slice(0, 10)} ~` };
      if (isOpaque(value)) return { tight: value, edge: '' };
      return { tight: wide.replace('T', ' '), edge: wide.slice(0, 11) };
    },
    forms(value) {
      const time = operand(value);
      if (typeof time !== 'string') return [time];
      const texts = time.endsWith('.000') ? [time, time.slice(0, 19)] : [time];
      const forms: unknown[] = [...texts, ...texts.map((it) => `${it.replace(' ', 'T')}Z`)];
      if (time.endsWith(' 00:00:00.000')) forms.push(time.slice(0, 10));
      // SQL may have stored the same value.
      const isStorable =
        isNumber(value) ||
        PERIOD.test(String(value)) ||
        (typeof value === 'string' && Number(toDate(value)) === Number(instantOf(value)));
      return isStorable && !forms.includes(value) ? [...forms, value] : forms;
    },
    normalizedSql: normalizedTimeSql,
    ...(hasTransformer && { isOpaqueSql: (value) => `${value} < ''` }),
    // SQLite's functions read such text as UTC.
    checkLiteral: (text) => (/T[\d:.]+$/.test(text) && !isUtc() ? needsZone : undefined),
    preserveLiteral: (text) =>
      / [\d:]+\.\d{3}0*[1-9]/.test(text) || (hasTransformer && UNIX_TIME.test(text))
        ? text
        : undefined,
    // PostgreSQL and MySQL read the operand as they read the value of an entity.
    ...(isMapped && { checkOption: checkZone }),
  };
}

function isNumber(value: unknown): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

function transformerOf(column: ColumnMetadata | undefined): ColumnMetadata['transformer'] {
  return column && (column.transformer ?? transformerOf(column.referencedColumn));
}

/** Reads a stored time as `toDate()` does. Any digits beyond the milliseconds are followed by a Z. */
function normalizedTimeSql(time: string): string {
  const fraction = `replace(substr(printf('%.9fZ', '0' || substr(${time}, 20)), 2), '000000Z', '')`;
  const seconds = `${time} / CASE WHEN abs(${time}) < 1e11 THEN 1.0 ELSE 1000.0 END`;
  return (
    `CASE WHEN ${time} GLOB '?????????? ????????.??[0-9]' THEN ${time} ` +
    `WHEN ${time} GLOB '????-??' THEN ${time} || '-01 00:00:00.000' ` +
    `WHEN ${time} = CAST(${time} AS numeric) THEN strftime('%Y-%m-%d %H:%M:%f', ${seconds}, 'unixepoch') ` +
    `ELSE coalesce(datetime(${time}) || ${fraction}, ${time}) END`
  );
}

/** `new Date()` reads February 30 as March 2. */
function hasValidDay(text: string): boolean {
  const [written] = WRITTEN_DAY.exec(text) ?? [];
  if (written === undefined || Number.isNaN(Date.parse(text))) return false;
  const day = written.match(/\b\d\d?\b/g)?.at(-1) ?? 1;
  return new Date(`${written} 12:00 UTC`).getUTCDate() === Number(day);
}

/** The day that a string names, unless its time is that of `utc`. */
function dayOfOtherZone(value: unknown, utc: string): string | undefined {
  if (typeof value !== 'string' || value.slice(11, 16) === utc.slice(11, 16)) return undefined;
  return /^\d{4}-\d\d-\d\d(?=[ T])/.exec(value)?.[0];
}

function boundOf(value: unknown): string | undefined {
  return typeof value === 'string' && BOUND.test(value) ? value.replace('T', ' ') : undefined;
}

/**
 * As on PostgreSQL, the value is the day that a string names, or on which a `Date` falls. TypeORM's own driver stores any
 * other value as it is, which only a transformer may rely on.
 */
export function exactDate(
  declaration: Declaration,
  utc: boolean,
  column?: ColumnMetadata,
): ExactType {
  const parser = dateType({ ...declaration, database: 'postgres' });
  const yearOf = (date: Date): number => (utc ? date.getUTCFullYear() : date.getFullYear());
  const dayOf = (value: unknown): unknown => {
    if (typeof value === 'string') return VALID_DAY.test(value) ? value : parser.encode(value);
    if (!(value instanceof Date)) return value;
    return (
      invalidYear(yearOf(value), declaration) ?? DateUtils.mixedDateToDateString(value, { utc })
    );
  };
  const isOpaque = transformerOf(column) !== undefined;
  const encode = (value: unknown): unknown => {
    if (isNumber(value) && !isOpaque) return needs(declaration, 'a Date or a string', 'time');
    const day = dayOf(value);
    if (typeof value !== 'string' || day === value) return day;
    if (!isOpaque) return asKey(day, value, column);
    return typeof day === 'string' ? asKey(value, day, column) : value;
  };
  const operand = (value: unknown): unknown => {
    const day = (value instanceof Date && beyondYears(yearOf(value))) || dayOf(value);
    return day instanceof InvalidValue ? (boundOf(value) ?? day) : day;
  };
  const highest = (value: unknown): unknown => {
    const day = operand(value);
    return typeof day === 'string' && DAY.test(day) ? `${day}~` : day;
  };
  const type: ExactType = {
    ...valueType(declaration, { encode, operand }),
    lowest: operand,
    highest,
    forms(value) {
      const day = operand(value);
      if (typeof value !== 'string' || day === value) return [day];
      // A stored string is read as it is, even if it is not a day, and must still find its row.
      return day instanceof InvalidValue ? [value] : [day, value];
    },
    normalizedSql: (day) =>
      `CASE WHEN ${day} GLOB '????-??-???*' THEN substr(${day}, 1, 10) ELSE ${day} END`,
  };
  if (column && isOpaque) return withOpaqueText(type, column);
  const needsDay = needs(declaration, "a day without a time; write date('…')", 'time');
  return {
    ...type,
    preserveLiteral: (text) => (/^[\d-]+ [\d:.]*[1-9]/.test(text) ? needsDay : undefined),
  };
}

/** Compares a transformer's text as it is. A row that holds only a day is still compared with the day that the text names. */
function withOpaqueText(days: ExactType, column: ColumnMetadata): ExactType {
  // TypeORM applies no transformer to a join column. Text that is not a day has been read from that column.
  const keyOf = (value: unknown): unknown =>
    column.transformer || isText(value) ? value : transformed(value, column, 'transformTo');
  const wholeDay = (value: unknown): unknown => {
    const given = typeof value === 'string' ? value : keyOf(value);
    return given instanceof Date || DAY.test(String(given))
      ? days.operand(given, false)
      : undefined;
  };
  const sample = (): unknown => transformed('2026-01-31T12:00:00.000Z', column, 'transformFrom');
  const operand = (value: unknown): unknown => {
    const day = days.operand(value, false);
    return day instanceof InvalidValue && typeof value === 'string' ? value : day;
  };
  const sorted = (text: string): string[] => [text, String(operand(text))].toSorted();
  const lowest = (value: unknown): unknown => (isText(value) ? sorted(value)[0] : operand(value));
  const highest = (value: unknown): unknown =>
    isText(value) ? sorted(value)[1] : days.highest(value);
  return {
    ...days,
    encode: (value) => days.encode(keyOf(value)),
    forms: (value) => days.forms?.(keyOf(value)) ?? [],
    // An index finds a list of days faster than their range, so keep the list for a transformer that stores only days.
    ...(!column.isVirtualProperty &&
      isText(transformed(sample(), column, 'transformTo')) && { wholeDay }),
    operand,
    lowest,
    highest,
    tighten(value, isUpper) {
      const wide = isUpper ? highest(value) : lowest(value);
      return { tight: isText(value) ? value : wide, edge: wide };
    },
    isOpaqueSql: (value) => `${value} NOT GLOB '????-??-??'`,
  };
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && !DAY.test(value);
}

/** @returns the value itself if the transformer of the column, or of the key that it refers to, does not accept it */
function transformed(
  value: unknown,
  column: ColumnMetadata,
  direction: 'transformTo' | 'transformFrom',
): unknown {
  try {
    return ApplyValueTransformers[direction](transformerOf(column) ?? [], value);
  } catch {
    return value;
  }
}

/** If the column is part of a key or refers to one, the value keeps its former form where a row has that form. */
function asKey(stored: unknown, former: KeyValue['text'], column?: ColumnMetadata): unknown {
  if (column === undefined || typeof stored !== 'string') return stored;
  const { foreignKeys } = column.entityMetadata;
  const reference = foreignKeys.find(({ columns }) => columns.includes(column));
  const referenced = reference?.referencedColumns[reference.columns.indexOf(column)];
  const own = referenced ?? column;
  const { databaseName, entityMetadata } = own;
  const { primaryColumns, uniques, indices } = entityMetadata;
  const keys = [{ columns: primaryColumns }, ...uniques, ...indices.filter((it) => it.isUnique)];
  // Every row of a time series can have a number, so look one up only if that does not scan the table.
  const isKey = isNumber(former)
    ? keys.some(({ columns }) => columns[0] === own)
    : referenced !== undefined || keys.some(({ columns }) => columns.includes(own));
  if (!isKey) return stored;
  const name = quoteAlways(databaseName);
  const lookup = `SELECT ${name} FROM ${quoteAlways(entityMetadata.tableName)} WHERE ${name} = ?`;
  return new KeyValue(lookup, former, stored);
}

export function exactTime(declaration: Declaration): ExactType {
  const encode = (value: unknown): unknown => {
    if (!(value instanceof Date)) return value;
    return Number.isNaN(value.getTime()) ? INVALID_DATE : DateUtils.mixedDateToTimeString(value);
  };
  return { ...valueType(declaration, { encode }), lowest: encode, highest: encode };
}

/** Text that sorts before or after every stored value, for a year that does not have four digits. */
function beyondYears(year: number): string | undefined {
  if (year < 0) return '0000-00-00';
  return year > 9999 ? '9999-99-99' : undefined;
}

/** TypeORM would keep only the last four digits of the year. */
function invalidYear(year: number, declaration: Declaration): InvalidValue | undefined {
  if (Number.isNaN(year)) return INVALID_DATE;
  return beyondYears(year) ? needs(declaration, 'a year from 0 to 9999', 'time') : undefined;
}
