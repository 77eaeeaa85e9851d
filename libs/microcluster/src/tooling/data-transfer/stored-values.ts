/** Converts a server's text form to the value that the data source stores. Transformers are not involved. */
import { isUtf8 } from 'node:buffer';
import { StoredText } from '@microcluster/dqlite';
import { codecOf, InvalidValue } from '@microcluster/dqlite/internal';
import type { ColumnType } from 'typeorm';
import type { StoredValue } from '../../database/sql/table-rows.js';
import type { ColumnMetadata } from './entity-tables.js';
import type { Transfer } from './transfer.js';

type Encoder = (value: unknown) => unknown;
type Settings = Pick<Transfer, 'portedFrom' | 'timeOffset'>;

/**
 * @param column belongs to a data source with `portedFrom`
 * @returns a function that throws if the column cannot hold a value unchanged
 */
export function storedValueConverter(
  column: ColumnMetadata,
  sourceType: string,
  settings: Settings,
): (value: unknown) => StoredValue {
  const encode = encoderOf(column, sourceType, settings);
  // The entity's type can be narrower than the source's.
  const mayRound = /^(?:numeric|decimal|double|time|datetime)/.test(sourceType);
  const isJson = column.type === 'json' || column.type === 'jsonb';
  return (value) => {
    const stored = encode(value);
    if (stored instanceof InvalidValue) throw new RangeError(stored.reason);
    if (mayRound && decimalPlaces(String(stored)) < decimalPlaces(String(value))) {
      throw new RangeError(`the entity's type would round ${String(value)} to ${String(stored)}`);
    }
    if (typeof stored === 'number' || typeof stored === 'bigint') return stored;
    if (Buffer.isBuffer(stored)) return stored;
    const text = String(stored);
    if (text.includes('\0')) throw new RangeError('text cannot contain a NUL character');
    if (Buffer.isBuffer(value) && !isUtf8(value)) throw new RangeError('it is not UTF-8 text');
    if (isJson && isInexactNumber(text)) {
      throw new RangeError('a JSON value that is only a number must fit into a 64-bit number');
    }
    return new StoredText(Buffer.from(text));
  };
}

function encoderOf(
  column: ColumnMetadata,
  sourceType: string,
  { portedFrom, timeOffset }: Settings,
): Encoder {
  const encoderAs = (type: ColumnType): Encoder =>
    codecOf(Object.assign(Object.create(column), { type }))?.encode ?? ((value) => value);
  const { type, isArray } = column;
  // A timestamp without a zone would ignore the zone in the text.
  const isTimestamp = type === Date || /^(?:timestamp|datetime)/.test(String(type));
  if (isTimestamp && sourceType.includes('with time zone')) return encoderAs('timestamptz');
  if (isTimestamp && timeOffset !== undefined) {
    const encode = encoderAs(type);
    return (value) => encode(String(value).replace(/^\S+$/, '$& 00:00') + timeOffset);
  }
  // Only `portedFrom` hides the error of single precision when it reads the value.
  if (type === 'float' && portedFrom === undefined) return encoderAs('double');
  if (type !== 'simple-enum' || !isArray) return encoderAs(type);
  // On SQLite, TypeORM joins these elements with commas.
  const toJson = encoderAs('enum');
  return (value) => {
    const json = toJson(value);
    return typeof json === 'string' ? String(JSON.parse(json)) : json;
  };
}

/** A JSON column has numeric affinity, so SQLite converts such text to an integer or a float. */
function isInexactNumber(json: string): boolean {
  if (!/^\s*-?\d/.test(json)) return false;
  if (/^-?\d+$/.test(json) && BigInt.asIntN(64, BigInt(json)) === BigInt(json)) return false;
  const digitsOf = (text: string): string =>
    text.replaceAll(/e.*|\D/gi, '').replaceAll(/^0+|0+$/g, '');
  return digitsOf(json) !== digitsOf(String(Number(json)));
}

/** Counts the significant digits after the point, in all numbers and times of `text`. */
export function decimalPlaces(text: string): number {
  let places = 0;
  for (const [, digits = '', exponent = 0] of text.matchAll(
    /\d+(?:\.(\d*[1-9])?0*)?(?:e([+-]?\d+))?/g,
  )) {
    places += Math.max(0, digits.length - Number(exponent));
  }
  return places;
}
