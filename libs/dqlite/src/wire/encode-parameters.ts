/** Sizes and writes parameter tuples in both formats (dqlite-protocol.md, "Values"). */
import { DqliteError } from '../errors/index.js';
import { StoredReal, StoredText, type SqlParameter } from '../values.js';
import { padded } from './body-reader.js';
import { VALUE_TYPE, WORD } from './constants.js';
import { formatTimestamp } from './timestamps.js';

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;
const TWO_TO_32 = 0x1_0000_0000;

const HAS_NUL = 'it contains a NUL; send it as bytes';

/** The format of a tuple. It decides the size of the count that precedes the type codes. */
export type TupleSchema = 0 | 1;

const COUNT_BYTES = { 0: 1, 1: 4 } as const;

/** The smallest format that can hold the count. In a smaller one, it would wrap around (dqlite-protocol.md, rule 6). */
export function schemaFor(parameters: readonly SqlParameter[]): TupleSchema {
  return parameters.length > 0xff ? 1 : 0;
}

/**
 * The number of bytes that {@link writeParameters} will write. Without parameters, no tuple is written.
 *
 * @throws DqliteError INVALID_PARAMETER if a value cannot be sent unchanged
 */
export function parametersSize(parameters: readonly SqlParameter[], schema: TupleSchema): number {
  const count = parameters.length;
  if (count === 0) return 0;
  let size = padded(COUNT_BYTES[schema] + count);
  for (let i = 0; i < count; i++) size += valueSize(parameters[i], i + 1);
  return size;
}

/** Writes the tuple into zeroed memory at `offset` and returns where it ends. */
export function writeParameters(
  target: Buffer,
  offset: number,
  parameters: readonly SqlParameter[],
  schema: TupleSchema,
): number {
  const count = parameters.length;
  if (count === 0) return offset;
  const types = offset + COUNT_BYTES[schema];
  if (schema === 0) target[offset] = count;
  else target.writeUInt32LE(count, offset);
  let cursor = offset + padded(COUNT_BYTES[schema] + count);
  for (let i = 0; i < count; i++) {
    const value = parameters[i];
    if (value === undefined) throw invalid(i + 1, 'it is undefined; use null');
    target[types + i] = typeOf(value);
    cursor = writeValue(target, cursor, value);
  }
  return cursor;
}

function typeOf(value: SqlParameter): number {
  switch (typeof value) {
    case 'string':
      return VALUE_TYPE.text;
    case 'number':
      return Number.isSafeInteger(value) ? VALUE_TYPE.integer : VALUE_TYPE.float;
    case 'bigint':
      return VALUE_TYPE.integer;
    case 'boolean':
      return VALUE_TYPE.boolean;
    default:
      if (value === null) return VALUE_TYPE.null;
      if (value instanceof StoredText) return VALUE_TYPE.text;
      if (value instanceof StoredReal) return VALUE_TYPE.float;
      return value instanceof Date ? VALUE_TYPE.iso8601 : VALUE_TYPE.blob;
  }
}

function valueSize(value: SqlParameter | undefined, position: number): number {
  switch (typeof value) {
    case 'string':
      // Reject NUL, because the server would silently truncate the string.
      if (value.includes('\0')) throw invalid(position, HAS_NUL);
      return padded(Buffer.byteLength(value) + 1);
    case 'number':
    case 'boolean':
      return WORD;
    case 'bigint':
      if (value < INT64_MIN || value > INT64_MAX) {
        throw invalid(position, 'it does not fit 64 bits; send it as text');
      }
      return WORD;
    case 'object':
      if (value === null) return WORD;
      if (value instanceof StoredText) {
        if (value.bytes.includes(0)) throw invalid(position, HAS_NUL);
        return padded(value.bytes.byteLength + 1);
      }
      if (value instanceof StoredReal) return WORD;
      if (value instanceof Uint8Array) return WORD + padded(value.byteLength);
      if (value instanceof Date) {
        if (Number.isNaN(value.getTime())) throw invalid(position, 'it is an invalid Date');
        return padded(Buffer.byteLength(formatTimestamp(value)) + 1);
      }
      throw invalid(position, 'it is an object; send a value, a Date or bytes');
    default:
      throw invalid(
        position,
        `it is ${typeof value === 'undefined' ? 'undefined; use null' : `a ${typeof value}`}`,
      );
  }
}

function writeValue(target: Buffer, offset: number, value: SqlParameter): number {
  switch (typeof value) {
    case 'string':
      return offset + padded(target.write(value, offset, 'utf8') + 1);
    case 'number':
      if (Number.isSafeInteger(value)) {
        target.writeInt32LE(Math.floor(value / TWO_TO_32), offset + 4);
        target.writeUInt32LE(value >>> 0, offset);
      } else {
        target.writeDoubleLE(value, offset);
      }
      return offset + WORD;
    case 'bigint':
      target.writeBigInt64LE(value, offset);
      return offset + WORD;
    case 'boolean':
      target[offset] = value ? 1 : 0;
      return offset + WORD;
    default:
      if (value === null) return offset + WORD;
      if (value instanceof Date) {
        return offset + padded(target.write(formatTimestamp(value), offset, 'latin1') + 1);
      }
      if (value instanceof StoredText) {
        target.set(value.bytes, offset);
        return offset + padded(value.bytes.byteLength + 1);
      }
      if (value instanceof StoredReal) {
        target.writeDoubleLE(value.value, offset);
        return offset + WORD;
      }
      target.writeUInt32LE(value.byteLength, offset);
      target.set(value, offset + WORD);
      return offset + WORD + padded(value.byteLength);
  }
}

function invalid(position: number, reason: string): DqliteError {
  return new DqliteError('INVALID_PARAMETER', { position, reason });
}
