/** Converts the parameters from TypeORM and the application to values that both engines store identically. */
import { DqliteError } from '../../errors/index.js';
import type { SqlParameter } from '../../values.js';

/** Why a column cannot hold a value. With `portedFrom`, it selects the error code. */
export type InvalidKind = 'syntax' | 'range' | 'length' | 'time' | 'enum' | 'null';

/**
 * A placeholder for a value that its column cannot hold. It makes the statement fail like any other invalid parameter.
 */
export class InvalidValue {
  constructor(
    readonly reason: string,
    readonly kind: InvalidKind = 'syntax',
  ) {}
}

/** A column's value that its transformers and its type have already converted. */
export class PreparedValue {
  constructor(readonly value: unknown) {}
}

/** A value of a key, which keeps its text if a row already has that text, and otherwise gets its stored form. */
export class KeyValue {
  /** @param lookup a query for the key that equals its only parameter */
  constructor(
    readonly lookup: string,
    readonly text: string | number | bigint,
    readonly stored: string,
  ) {}
}

/**
 * Parses the parameters of one statement. Booleans become 0 and 1, dates become UTC strings with milliseconds
 * (`2026-01-31 12:00:00.000`), and byte arrays become Buffers.
 *
 * @throws DqliteError `INVALID_PARAMETER` for a value that SQLite or the wire protocol would change silently
 */
export function toSqlParameters(values: readonly unknown[]): SqlParameter[] {
  return values.map(toSqlParameter);
}

function toSqlParameter(value: unknown, index: number): SqlParameter {
  // Accept `undefined`, which TypeORM itself passes for NULL, for example for a relation that is set to null.
  if (value === null || value === undefined) return null;
  switch (typeof value) {
    case 'string':
      if (value.includes('\0')) {
        throw invalid(index, 'it contains a NUL character, at which dqlite would truncate it');
      }
      return value;
    case 'number':
      if (Number.isNaN(value)) throw invalid(index, 'it is NaN, which SQLite would store as NULL');
      return value;
    case 'boolean':
      return value ? 1 : 0;
    case 'bigint':
      if (BigInt.asIntN(64, value) !== value) throw invalid(index, 'it does not fit into 64 bits');
      return value;
  }
  if (value instanceof InvalidValue) throw invalid(index, value.reason);
  if (value instanceof KeyValue) return value.text;
  if (Buffer.isBuffer(value)) return value;
  if (value instanceof Uint8Array) {
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  }
  if (value instanceof ArrayBuffer) return Buffer.from(value);
  if (value instanceof Date) {
    if (Number.isNaN(value.getTime())) throw invalid(index, 'it is an invalid date');
    return formatUtc(value);
  }
  throw invalid(
    index,
    'it is not a number, a string, a boolean, a date or a byte array; convert it first',
  );
}

/** Formats a time as TypeORM stores it: `YYYY-MM-DD HH:MM:SS.mmm`, in UTC. */
export function formatUtc(date: Date): string {
  return date.toISOString().replace('T', ' ').replace('Z', '');
}

function invalid(index: number, reason: string): DqliteError {
  return new DqliteError('INVALID_PARAMETER', { position: index + 1, reason });
}
