/** Writes parameter values into the SQL as literals, for values that a server or a driver cannot bind. */
import { isUtf8 } from 'node:buffer';
import { findPlaceholders, MAX_PARAMETERS } from '../numbered-parameters.js';
import { type SqlParameter, type SqlStatement, StoredReal, StoredText } from '../../values.js';
import { DqliteError } from '../../errors/index.js';
import type { BoundStatement } from './bound-statement.js';

const TWO_53 = 2 ** 53;

/**
 * Replaces the placeholders of the parameters that `inline` selects with literals of exactly the same value and type.
 */
export function inlineParameters(
  sql: string,
  parameters: readonly SqlParameter[],
  inline: (value: SqlParameter, index: number) => boolean,
): SqlStatement {
  const bound: SqlParameter[] = [];
  /** The new number of each parameter that stays bound, for placeholders that occur more than once. */
  const numbers = new Map<number, number>();
  let text = '';
  let copied = 0;
  for (const { start, end, index } of findPlaceholders(sql)) {
    const value = parameters[index] ?? null;
    text += sql.slice(copied, start);
    if (inline(value, index)) {
      // The spaces keep the literal from merging with an adjacent word or operator.
      text += ` ${toLiteral(value)} `;
    } else if (numbers.has(index)) {
      text += `?${numbers.get(index)}`;
    } else {
      text += '?';
      numbers.set(index, bound.push(value));
    }
    copied = end;
  }
  return { sql: text + sql.slice(copied), parameters: bound };
}

/**
 * Reduces the number of bound parameters to `limit` by inlining the rest. The shortest literals are inlined first, so
 * that blobs and long strings stay bound if possible.
 */
export function limitParameters(
  sql: string,
  parameters: readonly SqlParameter[],
  limit: number,
): SqlStatement {
  if (parameters.length <= limit) return { sql, parameters };
  const byCost = parameters
    .map((value, index) => ({ cost: literalCost(value), index }))
    .sort((a, b) => b.cost - a.cost);
  const kept = new Set(byCost.slice(0, limit).map(({ index }) => index));
  return inlineParameters(sql, parameters, (_, index) => !kept.has(index));
}

/** A value as an SQL literal (or constant expression) that SQLite reads back as the same value of the same type. */
export function toLiteral(value: SqlParameter): string {
  if (value === null) return 'NULL';
  if (typeof value === 'bigint') return value < 0n ? `(${value})` : `${value}`;
  if (typeof value === 'boolean') return value ? '1' : '0';
  if (typeof value === 'number') return numberLiteral(value);
  if (typeof value === 'string') return `'${value.replaceAll("'", "''")}'`;
  if (value instanceof Date) return `'${value.toISOString()}'`;
  if (value instanceof StoredReal) return realLiteral(value.value);
  // Written as bytes, because the text may contain NUL, which would terminate the statement.
  if (value instanceof StoredText) return `CAST(${blobLiteral(value.bytes)} AS TEXT)`;
  return blobLiteral(value);
}

function blobLiteral(bytes: Uint8Array): string {
  return `x'${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('hex')}'`;
}

function realLiteral(value: number): string {
  if (Object.is(value, -0)) return '(-0.0)';
  return Number.isSafeInteger(value) ? `(${value}.0)` : numberLiteral(value);
}

function literalCost(value: SqlParameter): number {
  if (typeof value === 'string') return value.length;
  if (value instanceof Uint8Array) return value.byteLength * 2 + 16;
  if (value instanceof StoredText) return value.bytes.byteLength * 2 + 16;
  return 0;
}

function numberLiteral(value: number): string {
  if (Number.isSafeInteger(value)) return value < 0 ? `(${value})` : `${value + 0}`;
  if (!Number.isFinite(value)) return value > 0 ? '9e999' : '(-9e999)';
  const text = `${value}`;
  // Write a quotient of two exact numbers, because SQLite 3.40 misreads some short decimals by one bit.
  const [, whole, fraction] = /^(\d+)\.(\d+)$/.exec(text) ?? [];
  if (fraction !== undefined && text.length <= 16) {
    return `(${whole}${fraction} / ${10 ** fraction.length}.0)`;
  }
  return exactProduct(value);
}

/** Writes `value` as an integer of at most 53 bits, multiplied or divided by powers of two. Every step is exact. */
function exactProduct(value: number): string {
  let mantissa = value;
  let exponent = 0;
  for (; !Number.isInteger(mantissa); exponent -= 1) mantissa *= 2;
  for (; Math.abs(mantissa) >= TWO_53; exponent += 1) mantissa /= 2;
  const operator = exponent < 0 ? '/' : '*';
  let scale = '';
  for (let rest = Math.abs(exponent); rest > 0; rest -= 53) {
    scale += ` ${operator} ${2 ** Math.min(rest, 53)}.0`;
  }
  return `(${mantissa}${scale})`;
}

/** Inlines each `StoredText` that contains NUL, because NUL terminates a string on the wire. */
export function inlineNulStrings(statement: BoundStatement): BoundStatement {
  if (!statement.parameters.some(hasNul)) return statement;
  const { sql, parameters } = inlineParameters(statement.sql, statement.parameters, hasNul);
  return statement.with(sql, parameters);
}

function hasNul(value: SqlParameter): boolean {
  return value instanceof StoredText && value.bytes.includes(0);
}

/** Inlines as many parameters as exceed SQLite's limit. */
export function limitParameterCount(statement: BoundStatement): BoundStatement {
  const count = statement.parameters.length;
  // Leave a wrong number of parameters for the client to report, because inlining would hide it.
  if (count <= MAX_PARAMETERS || statement.parsed.parameterCount !== count) return statement;
  const limited = limitParameters(statement.sql, statement.parameters, MAX_PARAMETERS);
  return statement.with(limited.sql, limited.parameters);
}

/**
 * Inlines the values that the sqlite3 package binds incorrectly, and converts the others to types that it accepts. It
 * binds only 32-bit integers as integers, loses bigints, and turns empty blobs into NULL.
 *
 * @throws DqliteError `PARAMETER_COUNT`
 */
export function adaptToSqlite3(statement: BoundStatement): BoundStatement {
  const { sql, parameters } = statement;
  const expected = statement.parsed.parameterCount;
  if (parameters.length !== expected) {
    throw new DqliteError('PARAMETER_COUNT', { given: parameters.length, expected });
  }
  const inlined = parameters.some(needsLiteral)
    ? inlineParameters(sql, parameters, needsLiteral)
    : statement;
  return statement.with(inlined.sql, inlined.parameters.map(toSqlite3Value));
}

function needsLiteral(value: SqlParameter, index: number): boolean {
  if (index >= MAX_PARAMETERS) return true;
  // Inline a whole number, which sqlite3 would bind as an integer.
  if (value instanceof StoredReal) return Number.isInteger(value.value);
  // Inline invalid UTF-8, because converting it to a string would change its bytes.
  if (value instanceof StoredText) return !isUtf8(value.bytes);
  if (typeof value === 'bigint') return true;
  if (typeof value === 'number') return Number.isInteger(value) && value !== (value | 0);
  return value instanceof Uint8Array && value.byteLength === 0;
}

function toSqlite3Value(value: SqlParameter): SqlParameter {
  if (value instanceof StoredText) return value.toString();
  return value instanceof StoredReal ? value.value : value;
}
