/** The conversions of dates, timestamps and times. The original database is assumed to use this process's time zone. */
import { DateUtils } from '../compat/utilities.js';
import { currentDate } from '../../timers.js';
import { toDate } from './column-types.js';
import { formatUtc, type InvalidValue } from './parameters.js';
import {
  checked,
  type ComputedValue,
  type Declaration,
  needs,
  offsetText,
  padded,
  parameterText,
  type ValueType,
  valueType,
} from './value-type.js';

const DAY = String.raw`(?<year>\d{4})[-/](?<month>\d\d?)[-/](?<day>\d\d?)`;
const CLOCK = String.raw`(?<hour>\d\d?):(?<minute>[0-5]?\d)(?::(?<second>[0-5]?\d)(?<fraction>\.\d+)?)?`;
const ZONE = String.raw`(?: ?(?<zone>Z|UTC|(?<sign>[+-])(?<zoneHour>[01]\d)(?::?(?<zoneMinute>[0-5]\d))?))?`;
const TIMESTAMP = new RegExp(`^${DAY}(?:[T ]${CLOCK}${ZONE})?$`, 'i');
const TIME = new RegExp(`^(?:${DAY} )?${CLOCK}${ZONE}$`, 'i');

const SECOND_US = 1_000_000;
const DAY_US = 86_400 * SECOND_US;
const FIRST_MS = Date.parse('0001-01-01T00:00:00.000Z');
const LAST_MS = Date.parse('9999-12-31T23:59:59.999Z');

type Instant = readonly [secondMs: number, fractionUs: number];

interface WrittenTime {
  /** `YYYY-MM-DD`. */
  readonly day: string;
  /** Microseconds since midnight. */
  readonly timeUs: number;
  /** Minutes east of UTC, if the text has a zone that the database understands. */
  readonly offset: number | undefined;
}

/** Whether the stored form of a timestamp is also its local time. */
export function isUtc(): boolean {
  const year = currentDate().getFullYear();
  return [0, 6].every((month) => new Date(year, month).getTimezoneOffset() === 0);
}

function parse(
  pattern: RegExp,
  value: unknown,
  column: Declaration,
  isWrite: boolean,
): WrittenTime | undefined {
  const fields = pattern.exec(parameterText(value, column)?.trim() ?? '')?.groups;
  if (fields === undefined) return undefined;
  const field = (name: string, fallback = 0): number => Number(fields[name] ?? fallback);
  const day = `${padded(field('year', 1970), 4)}-${padded(field('month', 1), 2)}-${padded(field('day', 1), 2)}`;
  const midnight = new Date(day);
  if (midnight.getUTCDate() !== field('day', 1) || midnight.getTime() < FIRST_MS) return undefined;
  const seconds = (field('hour') * 60 + field('minute')) * 60 + field('second');
  const timeUs = seconds * SECOND_US + Math.round(field('fraction') * SECOND_US);
  const { zone, sign } = fields;
  const isMysql = column.database === 'mysql';
  // In MySQL, a time can also be a duration.
  if (isMysql ? pattern !== TIME && timeUs >= DAY_US : timeUs > DAY_US) return undefined;
  if (isMysql && zone && (pattern === TIME || !isMysqlZone(zone, isWrite))) return undefined;
  const hasZone = (isMysql ? sign : zone) !== undefined;
  const offset = (field('zoneHour') * 60 + field('zoneMinute')) * (sign === '-' ? -1 : 1);
  return { day, timeUs, offset: hasZone ? offset : undefined };
}

/** A query ignores the Z of an ISO string, and a write rejects it. */
function isMysqlZone(zone: string, isWrite: boolean): boolean {
  return zone.includes(':') || (zone === 'Z' && !isWrite);
}

function roundTo(precision: number, timeUs: number): number {
  const unit = 10 ** (6 - precision);
  return Math.round(timeUs / unit) * unit;
}

/** Without trailing zeros in the fraction, so that equal times have equal text. */
function formatTime(timeUs: number): string {
  const seconds = timeUs / SECOND_US;
  const clock = [seconds / 3600, (seconds / 60) % 60, seconds % 60].map((it) => padded(it, 2));
  return clock.join(':') + `.${padded(timeUs % SECOND_US, 6)}`.replace(/\.?0+$/, '');
}

/** An operand beyond the years that are stored, as text that sorts before or after every stored value. */
function beyondRange(value: unknown, ms: number, column: Declaration): string | undefined {
  const isPostgres = column.database === 'postgres';
  // MySQL rejects a year with five digits.
  if (!isPostgres && parameterText(value, column) === undefined) return undefined;
  const word = isPostgres && typeof value === 'string' ? value.trim().toLowerCase() : '';
  if (ms > LAST_MS || word === 'infinity') return '9999-99-99';
  return ms < FIRST_MS || word === '-infinity' ? '0000-00-00' : undefined;
}

export function dateType(column: Declaration): ValueType {
  const invalid = needs(column, 'a valid date, such as 2026-01-31', 'time');
  return valueType(column, {
    encode(value) {
      const time = parse(TIMESTAMP, value, column, true);
      if (column.database === 'postgres' || time?.day === value) return time?.day ?? invalid;
      // MySQL first converts the time to its own zone, and rounds it to seconds.
      const [secondMs, fractionUs] = instantOf(value, column, true);
      const rounded = new Date(secondMs + roundTo(0, fractionUs) / 1000);
      return parse(TIMESTAMP, rounded, column, true)?.day ?? invalid;
    },
    operand(value, isWrite) {
      const time = parse(TIMESTAMP, value, column, isWrite);
      if (time === undefined)
        return beyondRange(value, instantOf(value, column, isWrite)[0], column) ?? invalid;
      // PostgreSQL drops the operand's time. MySQL compares it with midnight.
      const hasTime = column.database === 'mysql' && time.timeUs > 0;
      return hasTime ? `${time.day} ${formatTime(time.timeUs)}` : time.day;
    },
    driverValue: (stored) =>
      /^\d{4}-\d\d-\d\d$/.test(String(stored)) ? new Date(`${String(stored)}T00:00`) : stored,
    decode(stored) {
      // The query cache returns the driver's Date as an ISO string.
      const date = toDate(stored);
      return date instanceof Date ? DateUtils.mixedDateToDateString(date) : stored;
    },
    encodeSql: (computed) => checkedTime(computed, hasDay, `date(${computed.value})`, invalid),
  });
}

/** A timestamp is stored in UTC with milliseconds, followed by microseconds if it has any. */
export function timestampType(column: Declaration): ValueType {
  const { database, type, precision = 6 } = column;
  const invalid = needs(column, 'a valid date, such as 2026-01-31 12:00:00', 'time');
  const [firstMs, lastMs] =
    database === 'mysql' && type === 'timestamp' ? [1000, 2 ** 31 * 1000 - 1] : [FIRST_MS, LAST_MS];
  const convert = (instant: Instant, digits: number, minMs: number, maxMs: number): unknown => {
    const [secondMs, fractionUs] = instant;
    const roundedUs = roundTo(digits, fractionUs);
    const ms = secondMs + Math.floor(roundedUs / 1000);
    if (Number.isNaN(ms)) return invalid;
    if (ms < minMs || ms > maxMs) {
      const [first, last] = [minMs, maxMs].map((limit) => new Date(limit).toISOString());
      return needs(column, `a time from ${first} to ${last}`, 'time');
    }
    return formatUtc(new Date(ms)) + padded(roundedUs % 1000, 3).replace(/0+$/, '');
  };
  return valueType(column, {
    encode: (value) => convert(instantOf(value, column, true), precision, firstMs, lastMs),
    operand(value, isWrite) {
      const instant = instantOf(value, column, isWrite);
      return beyondRange(value, instant[0], column) ?? convert(instant, 6, FIRST_MS, LAST_MS);
    },
    driverValue(stored) {
      const date = toDate(stored);
      return typeof date === 'string' ? new Date(date) : date;
    },
    encodeSql(computed) {
      const time = computed.isLocal ? `${computed.value}, 'utc'` : computed.value;
      return checkedTime(computed, hasDay, roundedSql(time, precision), invalid);
    },
  });
}

/** The stored form of a time, given the arguments of an SQLite date function. It truncates, as MySQL's clock does. */
export function timestampSql(time: string, precision = 3): string {
  const text = `strftime('%Y-%m-%d %H:%M:%f', ${time})`;
  if (precision >= 3) return text;
  return `substr(${text}, 1, ${20 + precision}) || '${'0'.repeat(3 - precision)}'`;
}

function roundedSql(time: string, precision: number): string {
  const half = precision >= 3 ? '' : `, '+${5 / 10 ** (precision + 1)} seconds'`;
  return timestampSql(time + half, precision);
}

/** The text of a time without its zone, or undefined if the text is invalid, or the zone determines the instant. */
export function localTimeOf(text: string, column: Declaration): string | undefined {
  const time = parse(TIMESTAMP, text, column, true);
  return time && zoneOf(time, column) === '' ? `${time.day} ${formatTime(time.timeUs)}` : undefined;
}

/** PostgreSQL ignores the zone in the text of a timestamp without time zone. */
function zoneOf({ offset }: WrittenTime, { database, type }: Declaration): string {
  const ignoresZone = database === 'postgres' && type !== 'timestamptz';
  return offset === undefined || ignoresZone ? '' : offsetText(offset);
}

/** @returns NaN for an invalid value */
function instantOf(value: unknown, column: Declaration, isWrite: boolean): Instant {
  if (value instanceof Date) {
    return [value.getTime() - value.getUTCMilliseconds(), value.getUTCMilliseconds() * 1000];
  }
  const time = parse(TIMESTAMP, value, column, isWrite);
  if (time === undefined) return [Number.NaN, 0];
  const { day, timeUs } = time;
  const fractionUs = timeUs % SECOND_US;
  const zone = zoneOf(time, column);
  return [Date.parse(`${day}T${formatTime(timeUs - fractionUs)}${zone}`), fractionUs];
}

export function timeType(column: Declaration): ValueType {
  const { database, type, precision = 6 } = column;
  const invalid = needs(column, 'a valid time of day, such as 09:30:00', 'time');
  const convert = (value: unknown, digits: number): unknown => {
    const time = parse(TIME, value, column, true);
    if (time === undefined) return invalid;
    const text = formatTime(roundTo(digits, time.timeUs));
    if (type !== 'timetz') return text;
    return text + offsetText(time.offset ?? -currentDate().getTimezoneOffset()).replace(/:00$/, '');
  };
  return valueType(column, {
    encode: (value) => convert(value, precision),
    // Unlike for a timestamp, MySQL rounds the operand.
    operand: (value) => convert(value, database === 'mysql' ? precision : 6),
    driverValue(stored) {
      if (database !== 'mysql' || precision === 0) return stored;
      const [clock, fraction = ''] = String(stored).split('.');
      return `${clock}.${fraction.padEnd(precision, '0')}`;
    },
    isUnordered: type === 'timetz',
    ...(type === 'time' && {
      encodeSql: (computed) =>
        checkedTime(
          computed,
          hasClock,
          `rtrim(rtrim(substr(${roundedSql(computed.value, precision)}, 12), '0'), '.')`,
          invalid,
        ),
    }),
  });
}

/** SQLite's date functions also accept the 31st of February, a time alone, and a Julian day such as `day + 1`. */
function hasDay(value: string): string {
  return `date(substr(${value}, 1, 10), '+0 days') = substr(${value}, 1, 10)`;
}

function hasClock(value: string): string {
  return `instr(${value}, ':')`;
}

function checkedTime(
  { value, previous }: ComputedValue,
  hasPart: (value: string) => string,
  stored: string,
  invalid: InvalidValue,
): string {
  const isTime = `${hasPart(value)} AND julianday(${value}) IS NOT NULL`;
  // Those functions would also drop the microseconds of an unchanged value.
  return `CASE WHEN ${value} = ${previous} THEN ${value} ELSE ${checked(isTime, stored, invalid)} END`;
}
