/** SQLite compares dates as text, so a value must have the form that its column stores. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { quoteAlways } from '../../../sql/sql-names.js';
import { toDate } from '../column-types.js';
import { DateUtils } from '../../compat/utilities.js';
import { formatUtc, InvalidValue, KeyValue } from '../parameters.js';
import { dateType, timestampType } from '../times.js';
import { type Declaration, needs, valueType } from '../value-type.js';
import type { ExactType } from './exact-type.js';

const DAY = /^\d{4}-\d\d-\d\d$/;
/** These days exist in every month, and need no parser. */
const VALID_DAY = /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])$/;
/** The forms of SQLite's date functions, which are in UTC. */
const SQL_TIME = /^\d{4}-\d\d-\d\d \d\d:\d\d(?::\d\d(?:\.\d+)?)?$/;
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

/** @param isMapped whether the type is one of PostgreSQL or MySQL, such as `timestamp` */
export function exactTimestamp(declaration: Declaration, isMapped = false): ExactType {
  const parser = timestampType({ ...declaration, database: 'postgres', type: 'timestamptz' });
  /** As in TypeORM, a time without a zone is local, and the day of a `datetime` starts in UTC. */
  const parse = (value: unknown): unknown => {
    if (typeof value !== 'string') return value;
    const date = new Date(value);
    if (date.toJSON() === value) return date;
    const text = value.replace(/^\d{4}-\d\d$/, '$&-01');
    const parsed = toDate(parser.encode(!isMapped && DAY.test(text) ? `${text} 00:00Z` : text));
    return parsed instanceof Date || !hasValidDay(value) ? parsed : date;
  };
  /** Applications and TypeORM use raw results as the parameters of further queries. */
  const instantOf = (value: unknown): unknown => {
    if (typeof value !== 'string') return typeof value === 'number' ? toDate(value) : value;
    if (UNIX_TIME.test(value)) return toDate(value);
    if (/^\d{4}(?:-\d\d){0,2}$/.test(value))
      return parse(`${`${value}-01-01`.slice(0, 10)} 00:00Z`);
    // The parser would round to microseconds.
    const text = value.replace(/(:\d\d\.\d{3})\d+/, '$1');
    return parse(SQL_TIME.test(text) ? `${text}Z` : text);
  };
  const operand = (value: unknown): unknown => {
    const date = instantOf(value);
    if (!(date instanceof Date)) return boundOf(value) ?? date;
    if (Number.isNaN(date.getTime())) return INVALID_DATE;
    const digits = typeof value === 'string' && /:\d\d\.\d{3}(\d{1,6})/.exec(value)?.[1];
    const rest = digits && Number(digits) ? `${digits.padEnd(6, '0')}Z` : '';
    return beyondYears(date.getUTCFullYear()) ?? formatUtc(date) + rest;
  };
  const type = valueType(declaration, {
    prepare: parse,
    encode(value) {
      const date = typeof value === 'number' ? value : instantOf(value);
      if (!(date instanceof Date)) return date;
      return invalidYear(date.getUTCFullYear(), declaration) ?? formatUtc(date);
    },
    operand,
  });
  return {
    ...type,
    // SQL may have stored times in the zone of the operand, or as Unix times.
    lowest(value) {
      const time = operand(value);
      if (typeof time !== 'string') return time;
      if (typeof value !== 'object' && UNIX_TIME.test(String(value))) return Number(value);
      const day = dayOfOtherZone(value, time);
      return day && day <= time ? day : time.slice(0, 23).replace(/(?<=.{9})[ :.0]+$/, '');
    },
    highest(value) {
      const time = operand(value);
      if (typeof time !== 'string') return time;
      const day = dayOfOtherZone(value, time);
      return `${day && day >= time.slice(0, 10) ? day : time.slice(0, 19).replace(' ', 'T')}~`;
    },
    forms(value) {
      const time = operand(value);
      if (typeof time !== 'string') return [time];
      const texts = time.endsWith('.000') ? [time, time.slice(0, 19)] : [time];
      const forms: unknown[] = [...texts, ...texts.map((it) => `${it.replace(' ', 'T')}Z`)];
      if (time.endsWith(' 00:00:00.000')) forms.push(time.slice(0, 10));
      // SQL may have stored the same value.
      const isStorable =
        !(value instanceof Date) && Number(toDate(value)) === Number(instantOf(value));
      return isStorable && !forms.includes(value) ? [...forms, value] : forms;
    },
    normalizedSql: normalizedTimeSql,
    // SQLite's functions read a time without a zone as UTC.
    literal: (text) => text.replace(/T[\d:.]+$/, '$&Z'),
    preparesOperands: isMapped,
  };
}

/** Reads a stored time as `toDate()` does. Any digits beyond the milliseconds are followed by a Z. */
function normalizedTimeSql(time: string): string {
  const fraction = `replace(substr(printf('%.9fZ', '0' || substr(${time}, 20)), 2), '000000Z', '')`;
  const seconds = `${time} / CASE WHEN abs(${time}) < 1e11 THEN 1.0 ELSE 1000.0 END`;
  return (
    `CASE WHEN ${time} GLOB '?????????? ????????.??[0-9]' THEN ${time} ` +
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
 * As on PostgreSQL, the value is the day that a string names, or on which a `Date` falls. TypeORM's own driver stores a
 * string with its time.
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
  const encode = (value: unknown): unknown => {
    const day = dayOf(value);
    if (typeof value !== 'string' || typeof day !== 'string' || day === value) return day;
    const lookup = column && keyLookupSql(column);
    return lookup ? new KeyValue(lookup, value, day) : day;
  };
  const operand = (value: unknown): unknown => {
    const day = (value instanceof Date && beyondYears(yearOf(value))) || dayOf(value);
    return day instanceof InvalidValue ? (boundOf(value) ?? day) : day;
  };
  return {
    ...valueType(declaration, { encode, operand }),
    lowest: operand,
    highest(value) {
      const day = operand(value);
      return typeof day === 'string' && DAY.test(day) ? `${day}~` : day;
    },
    forms(value) {
      const day = operand(value);
      if (typeof value !== 'string' || day === value) return [day];
      // A stored string is read as it is, even if it is not a day, and must still find its row.
      return day instanceof InvalidValue ? [value] : [day, value];
    },
    normalizedSql: (day) =>
      `CASE WHEN ${day} GLOB '????-??-???*' THEN substr(${day}, 1, 10) ELSE ${day} END`,
  };
}

/** A query for the stored key that equals its parameter, if the column is part of a key or refers to one. */
function keyLookupSql(column: ColumnMetadata): string | undefined {
  const { foreignKeys, uniques, indices } = column.entityMetadata;
  const reference = foreignKeys.find(({ columns }) => columns.includes(column));
  const referenced = reference?.referencedColumns[reference.columns.indexOf(column)];
  const keys = [...uniques, ...indices.filter(({ isUnique }) => isUnique)];
  if (!referenced && !column.isPrimary && !keys.some(({ columns }) => columns.includes(column)))
    return undefined;
  const { databaseName, entityMetadata } = referenced ?? column;
  const name = quoteAlways(databaseName);
  return `SELECT ${name} FROM ${quoteAlways(entityMetadata.tableName)} WHERE ${name} = ?`;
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
