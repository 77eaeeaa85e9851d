/**
 * Converts values of PostgreSQL and MySQL column types to their stored form, and back to the form that those drivers
 * return.
 */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { readTime } from './column-types.js';
import { ApplyValueTransformers, DateUtils } from '../compat/utilities.js';
import { InvalidValue } from './parameters.js';
import type { ValueType } from './value-type.js';
import { arrayCodec, isValidDate } from './arrays.js';
import { type Codec, mappedType } from './mapped-types.js';
import { type ExactType, isExact } from './exact/exact-type.js';
import { rulesOf } from './value-rules.js';

const INTEGER_TYPE = /^(?:tiny|small|medium)?int(?:eger|2|4)?$/;

const codecs = new WeakMap<ColumnMetadata, Codec | undefined>();
const types = new WeakMap<ColumnMetadata, ValueType | undefined>();

/** @returns undefined if TypeORM's own conversion for SQLite applies */
export function codecOf(column: ColumnMetadata): Codec | undefined {
  if (!codecs.has(column)) codecs.set(column, valueTypeOf(column) ?? createCodec(column));
  return codecs.get(column);
}

/** The type that the rules of the column's data source give it. */
export function columnTypeOf(column: ColumnMetadata): ValueType | undefined {
  if (!types.has(column))
    types.set(column, rulesOf(column.entityMetadata.dataSource).createColumnType(column));
  return types.get(column);
}

/** The column's conversion under `portedFrom`, if it has one. */
export function valueTypeOf(column: ColumnMetadata): ValueType | undefined {
  const type = columnTypeOf(column);
  return isExact(type) ? undefined : type;
}

/** The column's checks without `portedFrom`, if it needs any. */
export function exactTypeOf(column: ColumnMetadata): ExactType | undefined {
  const type = columnTypeOf(column);
  return isExact(type) ? type : undefined;
}

/** Whether the column stores its array as JSON through a codec. */
export function isArrayColumn(column: ColumnMetadata): boolean {
  return column.isArray && codecOf(column) !== undefined;
}

/** Applies the column's transformer and its codec to the value of a property. */
export function encodeValue(value: unknown, column: ColumnMetadata, codec: Codec): unknown {
  const transformed = transformTo(value, column);
  return transformed === null || transformed === undefined
    ? transformed
    : codec.encode(codec.prepare ? codec.prepare(transformed) : transformed);
}

/** Applies the column's codec to the operand of a find operator. */
export function encodeOperand(value: unknown, column: ColumnMetadata): unknown {
  const codec = codecOf(column);
  if (codec === undefined || value === null || value === undefined) return value;
  // Leave an unknown enum member as it is. It matches no row, as in MySQL, or is an old value that a migration replaces.
  return column.enum && !column.isArray ? value : codec.encode(value);
}

/** The inverse of {@link encodeValue}. */
export function decodeValue(stored: unknown, column: ColumnMetadata, codec: Codec): unknown {
  const value = stored === null || stored === undefined ? stored : codec.decode(stored);
  const { transformer } = column;
  return transformer ? ApplyValueTransformers.transformFrom(transformer, value) : value;
}

function createCodec(column: ColumnMetadata): Codec | undefined {
  const { type, transformer } = column;
  if (column.isArray) {
    if (serializesItself(column)) return undefined;
    return arrayCodec(column, type === 'enum' || type === 'set' ? enumCodec(column) : undefined);
  }
  if (type === 'enum') return enumCodec(column);
  switch (mappedType(type)) {
    case 'datetime':
      return timestampCodec(column);
    case 'time':
      return TIME;
    case 'blob':
      return BYTES;
    case 'decimal':
      return decimalCodec(column);
    default:
      // SQLite's driver accepts the remaining cases too, so a transformer may rely on getting the stored value.
      if (transformer) return undefined;
      if (type === 'bool') return BOOLEAN;
      return column.enum && INTEGER_TYPE.test(String(type)) ? INTEGER_ENUM : undefined;
  }
}

/** Whether TypeORM or the column's transformer already turns an array into text. */
export function serializesItself(column: ColumnMetadata): boolean {
  if (/^(?:simple-\w+|jsonb?)$/.test(String(column.type))) return true;
  try {
    return !Array.isArray(transformTo([], column));
  } catch {
    // The property is not an array, so the transformer must be converting it to one.
    return false;
  }
}

function transformTo(value: unknown, { transformer }: ColumnMetadata): unknown {
  return transformer ? ApplyValueTransformers.transformTo(transformer, value) : value;
}

function enumCodec({ enum: members, propertyPath }: ColumnMetadata): Codec {
  const byText = new Map(members?.map((member) => [String(member), member]));
  return {
    encode(value) {
      const text = String(value);
      // With `enumName` alone, the members are unknown.
      if (members === undefined || byText.has(text)) return text;
      return new InvalidValue(
        `'${text}' is not a value of the enum ${propertyPath}; use one of: ${members.join(', ')}`,
      );
    },
    decode: (stored) => byText.get(String(stored)) ?? stored,
  };
}

function decimalCodec({ scale }: ColumnMetadata): Codec {
  return {
    encode: (value) => value,
    decode: (stored) =>
      typeof stored === 'number' && scale !== undefined ? stored.toFixed(scale) : String(stored),
  };
}

function timestampCodec(column: ColumnMetadata): Codec {
  return {
    encode: (value) => (typeof value === 'string' ? DateUtils.mixedDateToDate(value) : value),
    decode(stored) {
      const date = readTime(stored, column);
      return typeof date === 'string' ? new Date(date) : date;
    },
  };
}

const TIME: Codec = {
  encode: (value) => (isValidDate(value) ? DateUtils.mixedDateToTimeString(value) : value),
  decode: (stored) => stored,
};

const BYTES: Codec = { encode: toBytes, decode: toBytes };

const BOOLEAN: Codec = {
  encode: (value) => value,
  decode: (stored) => (typeof stored === 'number' ? stored !== 0 : stored),
};

/** TypeORM declares every column with the option `enum` as varchar, which turns its numbers into text. */
const INTEGER_ENUM: Codec = {
  encode: (value) => value,
  decode: (stored) =>
    typeof stored === 'string' && /^-?\d+$/.test(stored) ? Number(stored) : stored,
};

function toBytes(value: unknown): unknown {
  return typeof value === 'string' ? Buffer.from(value) : value;
}
