/** Translates the `default` and `onUpdate` options of PostgreSQL and MySQL columns into SQLite expressions. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { isPunctuation, tokens, unquoteString } from '../../sql/sql-tokens.js';
import { toLiteral } from '../../sql/rewrites/literals.js';
import { NOW, toDate } from './column-types.js';
import { formatUtc, InvalidValue } from './parameters.js';
import { localTimeOf, timestampSql } from './times.js';
import { familyOf, type ValueType } from './value-type.js';
import { parseBoolean } from './arrays.js';
import { columnError, mappedType } from './mapped-types.js';
import { codecOf, isArrayColumn, valueTypeOf } from './codecs.js';

/** A version 4 UUID. */
const RANDOM_UUID =
  "lower(hex(randomblob(4)) || '-' || hex(randomblob(2)) || '-4' || substr(hex(randomblob(2)), 2) || '-' || " +
  "substr('89ab', 1 + (random() & 3), 1) || substr(hex(randomblob(2)), 2) || '-' || hex(randomblob(6)))";

const UUID_CALL = /^(?:public\.)?(?:gen_random_uuid|uuid_generate_v4|uuidv4|uuid)\(\)$/i;

const CLOCK = String.raw`(?:(?:now|(?:transaction|statement|clock)_timestamp)\(\d?\)|(?:current_timestamp|localtimestamp|utc_timestamp)(?:\(\d?\))?|'now(?:\(\))?'|\('now'\))`;
const CURRENT_TIME = new RegExp(
  String.raw`^(?:${CLOCK}(?: at time zone 'utc')?|timezone\('utc', ?${CLOCK}\))` +
    String.raw`(?: ?(?<sign>[+-]) ?(?:interval )?'?(?<amount>\d+)'? (?<unit>second|minute|hour|day|month|year)s?'?)?$`,
  'i',
);

/** A local time, and the same text as UTC. The schema must not depend on the zone of the machine that generates it. */
const LOCAL_LITERAL = /^coalesce\(strftime\('[^']*', '([^']*)', 'utc'\), ('[^']*')\)$/;

/** MySQL entities often append the clause to the default. */
const ON_UPDATE = /\s+on update\s+([\w()]+)$/i;

const STRING = String.raw`'(?:[^']|'')*'`;
const WHOLE_STRING = new RegExp(`^${STRING}$`);
const STRING_OR_CAST = new RegExp(
  String.raw`(${STRING})|::\s*(?:(?:"[^"]+"|\w+)\.)?(?:"[^"]+"|\w+)(?: varying| precision)?(?:\([\d, ]+\))?(?: with(?:out)? time zone)?(?:\[\])*`,
  'gi',
);

/**
 * The default of a column as an SQLite expression.
 *
 * @param sql what TypeORM's SQLite driver makes of the default
 * @throws DqliteError `MISUSE` if the default cannot be translated, or the column cannot hold it
 */
export function translateDefault(column: ColumnMetadata, sql: string): string {
  const given = column.default;
  if (typeof given === 'function') return translateExpression(column, sql);
  if (given instanceof Date && (column.type === Date || column.type === 'datetime')) {
    return toLiteral(formatUtc(given));
  }
  if (typeof given === 'string' && holdsTime(column)) {
    const now = currentTime(column, given) ?? currentTime(column, sql);
    if (now !== undefined) return now;
  }
  // Escape a string whose quotes the application has not doubled, because TypeORM only puts it in quotes.
  if (typeof given === 'string' && !WHOLE_STRING.test(sql)) {
    return toStoredLiteral(column, given) ?? toLiteral(given);
  }
  const isQuoted = typeof given === 'string' && valueTypeOf(column) !== undefined;
  return toStoredLiteral(column, isQuoted ? unquoteString(sql) : given) ?? sql;
}

/** The local time that a translated default stores, if it is a literal. */
export function localLiteralOf(sql: string): string | undefined {
  return LOCAL_LITERAL.exec(sql)?.[1];
}

/** The form of a translated default that ignores the time zone. Existing tables may have it. */
export function defaultInUtc(sql: string): string {
  return sql.replace(LOCAL_LITERAL, '$2').replace("'now', 'localtime'", "'now'");
}

/** Whether every UPDATE of a row sets the column to the current time, as MySQL's `ON UPDATE` does. */
export function isSetOnUpdate(column: ColumnMetadata): boolean {
  // TypeORM sets the update date itself, except in an upsert on SQLite.
  if (column.isUpdateDate)
    return column.type === Date || (mappedType(column.type) ?? column.type) === 'datetime';
  if (!holdsTime(column)) return false;
  const clause =
    column.onUpdate ??
    (typeof column.default === 'function' ? ON_UPDATE.exec(column.default())?.[1] : undefined);
  return clause !== undefined && CURRENT_TIME.test(clause);
}

function translateExpression(column: ColumnMetadata, sql: string): string {
  // SQLite also has CURRENT_TIMESTAMP, without milliseconds. Columns of SQLite's own types keep that meaning.
  const isSqlite = /^[\s(]*current_timestamp[\s)]*$/i.test(sql);
  if (isSqlite && (valueTypeOf(column) ?? mappedType(column.type)) === undefined) return sql;
  if (sql === NOW) return timestampSql("'now'", valueTypeOf(column)?.declaration.precision);
  const uncast = sql.replace(ON_UPDATE, '').replace(STRING_OR_CAST, '$1');
  const expression = uncast.trim().replace(/^\((.*)\)$/s, '$1');
  if (UUID_CALL.test(expression)) return RANDOM_UUID;
  const isText = WHOLE_STRING.test(expression);
  const now = isText && !holdsTime(column) ? undefined : currentTime(column, expression);
  if (now !== undefined) return now;
  if (isText) return toStoredLiteral(column, unquoteString(expression)) ?? uncast;
  const elements = arrayElements(expression);
  if (elements !== undefined) return toStoredLiteral(column, elements) ?? uncast;
  // Drop a cast only from a literal. In any other expression, that could change the value.
  if (/^(?:null|true|false|-?[\d.]+)$/i.test(expression)) return uncast;
  if (uncast === sql && !/^nextval\(/i.test(expression)) return sql;
  throw columnError(
    column,
    `its default ${sql} cannot be translated; write it as an SQLite expression, or set the value in the application`,
  );
}

function currentTime(column: ColumnMetadata, expression: string): string | undefined {
  const { type } = column;
  const ported = valueTypeOf(column);
  const match = CURRENT_TIME.exec(expression);
  if (match === null) return ported && localClock(ported, expression);
  const { sign, amount, unit } = match.groups ?? {};
  const shift = unit === undefined ? '' : `, '${sign}${amount} ${unit.toLowerCase()}s'`;
  const isLocal =
    /^(?:date|time)$/.test(ported?.declaration.type ?? '') && !/utc/i.test(expression);
  const time = `'now'${isLocal ? ", 'localtime'" : ''}${shift}`;
  if (type === 'date') return `date(${time})`;
  return (mappedType(type) ?? type) === 'time'
    ? `time(${time})`
    : timestampSql(time, ported?.declaration.precision);
}

/** SQLite has these keywords too, but computes them in UTC. */
function localClock(type: ValueType, expression: string): string | undefined {
  if (/^current_time$/i.test(expression)) {
    return type.declaration.type === 'timetz' ? undefined : "time('now', 'localtime')";
  }
  if (!/^current_date$/i.test(expression)) return undefined;
  return familyOf(type) === 'timestamp'
    ? timestampSql("'now', 'localtime', 'start of day', 'utc'")
    : "date('now', 'localtime')";
}

export function holdsTime({ type, isArray }: ColumnMetadata): boolean {
  return !isArray && (type === Date || /^(?:date|time)/.test(String(type)));
}

/** @returns undefined if the literal from TypeORM's SQLite driver is already correct */
function toStoredLiteral(column: ColumnMetadata, value: unknown): string | undefined {
  const { type, isArray } = column;
  if (!isArray && (type === Boolean || type === 'boolean' || type === 'bool')) {
    const flag = typeof value === 'string' && !/^\d$/.test(value) ? parseBoolean(value) : undefined;
    return flag === undefined ? undefined : toLiteral(flag);
  }
  if (isArray && !isArrayColumn(column)) {
    const isEmpty = value === '{}' || (Array.isArray(value) && value.length === 0);
    return isEmpty && (type === 'json' || type === 'jsonb') ? "'[]'" : undefined;
  }
  const stored = codecOf(column)?.encode(
    holdsTime(column) && type !== 'date' ? toUtcDate(value) : value,
  );
  if (stored instanceof InvalidValue) {
    throw columnError(column, `its default is invalid: ${stored.reason}`);
  }
  if (stored instanceof Date) {
    if (Number.isNaN(stored.getTime())) throw columnError(column, 'its default is not a date');
    return toLiteral(formatUtc(stored));
  }
  const ported = valueTypeOf(column);
  const isTimestamp = ported && familyOf(ported) === 'timestamp' && typeof value === 'string';
  const local = isTimestamp ? localTimeOf(value, ported.declaration) : undefined;
  if (local !== undefined && typeof stored === 'string') {
    // Fall back to the stored form, because strftime() returns NULL beyond the year 9999.
    return `coalesce(${timestampSql(`${toLiteral(local)}, 'utc'`)}, ${toLiteral(stored)})`;
  }
  if (typeof stored === 'number' && stored !== Number(value)) return String(stored);
  return typeof stored === 'string' || Buffer.isBuffer(stored) ? toLiteral(stored) : undefined;
}

function toUtcDate(value: unknown): unknown {
  return toDate(typeof value === 'string' ? value.replace(/^\d+-\d+-\d+$/, '$& 00:00') : value);
}

/** The elements of `ARRAY['a', 1]` as text; undefined for any other expression. */
function arrayElements(expression: string): string[] | undefined {
  const list = /^array\s*\[(.*)\]$/is.exec(expression)?.[1];
  if (list === undefined) return undefined;
  const elements = [...tokens(list)].filter((token) => !isPunctuation(token, ','));
  const isConstant = elements.every(({ kind }) => kind === 'string' || kind === 'number');
  if (!isConstant) return undefined;
  return elements.map(({ kind, text }) => (kind === 'string' ? unquoteString(text) : text));
}
