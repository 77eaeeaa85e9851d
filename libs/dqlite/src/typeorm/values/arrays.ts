/** Stores PostgreSQL arrays and MySQL sets as JSON, which SQLite's `json_each()` can search. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { DateUtils } from '../compat/utilities.js';
import { isBigint, toDate } from './column-types.js';
import { formatUtc, InvalidValue } from './parameters.js';
import { parseDecimal, toExactFloat } from './decimal.js';
import { type Codec, mappedType } from './mapped-types.js';

export function arrayCodec(column: ColumnMetadata, element: Codec = elementCodec(column)): Codec {
  const isSet = column.type === 'set';
  const parse = (text: string): unknown[] | undefined =>
    parseArray(text) ?? (isSet ? text.split(',').filter(Boolean) : undefined);
  return {
    encode(value) {
      const array = typeof value === 'string' ? parse(value) : value;
      if (!Array.isArray(array)) {
        return new InvalidValue(`the column ${column.propertyPath} needs an array`);
      }
      const encoded = mapElements(array, element.encode);
      const invalid = encoded.flat(Infinity).find((it) => it instanceof InvalidValue);
      return invalid ?? JSON.stringify(isSet ? inSetOrder(encoded, column) : encoded);
    },
    decode(stored) {
      const array = typeof stored === 'string' ? parse(stored) : undefined;
      return array === undefined ? stored : mapElements(array, element.decode);
    },
  };
}

/** MySQL returns each member of a set once, in the order of the definition. */
function inSetOrder(values: readonly unknown[], column: ColumnMetadata): readonly unknown[] {
  return column.enum?.map(String).filter((member) => values.includes(member)) ?? values;
}

function mapElements(array: readonly unknown[], convert: (value: unknown) => unknown): unknown[] {
  return Array.from(array, (value) => {
    if (value === null || value === undefined) return null;
    return Array.isArray(value) ? mapElements(value, convert) : convert(value);
  });
}

const LITERAL_TOKEN = /"((?:[^"\\]|\\.)*)"|[{}]|[^{},"\s][^{},"]*/gs;

/** Parses JSON, or a PostgreSQL literal such as `{a,"b c",NULL}`. */
function parseArray(text: string): unknown[] | undefined {
  const json = text.startsWith('{') ? text.replace(LITERAL_TOKEN, literalTokenToJson) : text;
  try {
    const parsed: unknown = JSON.parse(json);
    return Array.isArray(parsed) ? parsed : undefined;
  } catch {
    return undefined;
  }
}

function literalTokenToJson(token: string, quoted: string | undefined): string {
  if (quoted !== undefined) return JSON.stringify(quoted.replace(/\\(.)/gs, '$1'));
  if (token === '{') return '[';
  if (token === '}') return ']';
  const word = token.trimEnd();
  return word.toUpperCase() === 'NULL' ? 'null' : JSON.stringify(word);
}

const DECIMAL_TYPE = /^(?:smallint|int|int2|integer|numeric|decimal)$/;
const FLOAT_TYPE = /^(?:real|float|double precision)$/;

function elementCodec(column: ColumnMetadata): Codec {
  const type: unknown = mappedType(column.type) ?? column.type;
  if (isBigint(column)) return TEXT;
  if (type === Number || DECIMAL_TYPE.test(String(type))) return DECIMAL;
  if (FLOAT_TYPE.test(String(type))) return NUMBER;
  if (type === Boolean || type === 'boolean' || type === 'bool') return BOOLEAN;
  if (type === Date || type === 'datetime') return TIMESTAMP;
  if (type === 'date') return DATE;
  return type === 'blob' ? BYTES : TEXT;
}

const TEXT: Codec = {
  encode: (value) => (typeof value === 'object' ? JSON.stringify(value) : String(value)),
  decode: (stored) => stored,
};

const NUMBER: Codec = {
  encode: (value) =>
    value !== '' && Number.isFinite(Number(value))
      ? Number(value)
      : invalid(value, 'finite number'),
  decode: Number,
};

const DECIMAL: Codec = {
  encode(value) {
    const decimal = typeof value === 'number' ? undefined : parseDecimal(String(value));
    const isInexact = decimal !== undefined && toExactFloat(decimal) === undefined;
    return isInexact
      ? invalid(value, 'number with at most 15 significant digits')
      : NUMBER.encode(value);
  },
  decode: Number,
};

const BOOLEAN: Codec = {
  encode: (value) => parseBoolean(value) ?? invalid(value, 'boolean'),
  decode: parseBoolean,
};

const TIMESTAMP: Codec = {
  encode(value) {
    const date = typeof value === 'string' ? DateUtils.mixedDateToDate(value) : value;
    return isValidDate(date) ? formatUtc(date) : invalid(value, 'date');
  },
  decode: toDate,
};

/** Unlike a single `date`, the elements of a `date` array come back from PostgreSQL's driver as local midnight. */
const DATE: Codec = {
  encode(value) {
    const date = typeof value === 'string' ? DateUtils.mixedDateToDate(value) : value;
    return isValidDate(date) ? DateUtils.mixedDateToDateString(date) : invalid(value, 'date');
  },
  decode: (stored) => DateUtils.mixedDateToDate(String(stored)),
};

const BYTES: Codec = {
  encode: (value) =>
    value instanceof Uint8Array ? Buffer.from(value).toString('hex') : invalid(value, 'Buffer'),
  decode: (stored) => Buffer.from(String(stored), 'hex'),
};

/** Accepts the spellings that PostgreSQL accepts. */
export function parseBoolean(value: unknown): boolean | undefined {
  const text = String(value);
  if (/^(?:t|true|y|yes|on|1)$/i.test(text)) return true;
  return /^(?:f|false|n|no|off|0)$/i.test(text) ? false : undefined;
}

export function isValidDate(value: unknown): value is Date {
  return value instanceof Date && !Number.isNaN(value.getTime());
}

function invalid(element: unknown, kind: string): InvalidValue {
  return new InvalidValue(`its element '${String(element)}' is not a ${kind}`);
}
