/** SQLite compares dates as text, so a value must have the form that its column stores. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { toDate } from '../column-types.js';
import { DateUtils } from '../compat/utilities.js';
import { mappedType } from '../dialects/types.js';
import { formatUtc, InvalidValue } from '../parameters.js';
import { dateType, timestampType } from '../ported/times.js';
import { type Declaration, needs, valueType } from '../ported/value-type.js';
import type { ExactType } from './exact-type.js';

const DAY = /^\d{4}-\d\d-\d\d$/;
/** These days exist in every month, and need no parser. */
const VALID_DAY = /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])$/;
const STORED_TIMESTAMP = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}$/;
/** As in HTTP and in `Date.toString()`. The order of the day and the month is ambiguous in any other form than ISO. */
const MONTH_NAME =
  /\b(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\W+(?:\d\d?\W+)?\d{4}\b/i;

const INVALID_DATE = new InvalidValue('it is an invalid date', 'time');

export function exactTimestamp(declaration: Declaration, column: ColumnMetadata): ExactType {
  const isMapped = mappedType(column.type) !== undefined;
  const parser = timestampType({ ...declaration, database: 'postgres', type: 'timestamptz' });
  /** As in TypeORM, a time without a zone is local, and the day of a `datetime` starts in UTC. */
  const parse = (value: unknown): unknown => {
    if (typeof value !== 'string') return value;
    const date = new Date(value);
    if (date.toJSON() === value || MONTH_NAME.test(value)) return date;
    return toDate(parser.encode(!isMapped && DAY.test(value) ? `${value} 00:00Z` : value));
  };
  /** Raw results have the stored form, and applications and TypeORM use them as the parameters of further queries. */
  const instantOf = (value: unknown): unknown =>
    parse(typeof value === 'string' && STORED_TIMESTAMP.test(value) ? `${value}Z` : value);
  const operand = (value: unknown): unknown => {
    const date = instantOf(value);
    return date instanceof Date ? (beyondYears(date.getUTCFullYear()) ?? date) : date;
  };
  const type = valueType(declaration, {
    prepare: parse,
    encode(value) {
      const date = instantOf(value);
      if (!(date instanceof Date)) return date;
      return invalidYear(date.getUTCFullYear(), declaration) ?? formatUtc(date);
    },
    operand,
  });
  return {
    ...type,
    lowest: (value) => shorterForms(operand(value)).at(-1),
    forms(value) {
      const date = operand(value);
      const forms = shorterForms(date);
      // SQL may have stored the same text.
      const isStorable = typeof value === 'string' && Number(toDate(value)) === Number(date);
      return isStorable && !forms.includes(value) ? [...forms, value] : forms;
    },
    // SQLite's functions read a time without a zone as UTC.
    literal: (text) => (DAY.test(text) ? `${text} 00:00Z` : text.replace(/[T ][\d:.]+$/, '$&Z')),
    preparesOperands: isMapped,
  };
}

/** The operand, followed by the text that `datetime()` and `date()` store for the same time. */
function shorterForms(operand: unknown): unknown[] {
  if (!(operand instanceof Date) || operand.getUTCMilliseconds() !== 0) return [operand];
  const seconds = formatUtc(operand).slice(0, 19);
  return seconds.endsWith(' 00:00:00')
    ? [operand, seconds, seconds.slice(0, 10)]
    : [operand, seconds];
}

/** As on PostgreSQL, the value is the day that a string names, or on which a `Date` falls. */
export function exactDate(declaration: Declaration, { utc }: ColumnMetadata): ExactType {
  const parser = dateType({ ...declaration, database: 'postgres' });
  const yearOf = (date: Date): number => (utc ? date.getUTCFullYear() : date.getFullYear());
  const encode = (value: unknown): unknown => {
    if (typeof value === 'string') return VALID_DAY.test(value) ? value : parser.encode(value);
    if (!(value instanceof Date)) return value;
    return (
      invalidYear(yearOf(value), declaration) ?? DateUtils.mixedDateToDateString(value, { utc })
    );
  };
  const operand = (value: unknown): unknown =>
    (value instanceof Date && beyondYears(yearOf(value))) || encode(value);
  return {
    ...valueType(declaration, { encode, operand }),
    lowest: operand,
    forms(value) {
      const day = operand(value);
      if (typeof value !== 'string' || day === value) return [day];
      // A stored string is read as it is, even if it is not a day, and must still find its row.
      return day instanceof InvalidValue ? [value] : [day, value];
    },
  };
}

export function exactTime(declaration: Declaration): ExactType {
  const encode = (value: unknown): unknown => {
    if (!(value instanceof Date)) return value;
    return Number.isNaN(value.getTime()) ? INVALID_DATE : DateUtils.mixedDateToTimeString(value);
  };
  return { ...valueType(declaration, { encode }), lowest: encode };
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
