/** Writes parameter values into the SQL as literals, for values that a server or a driver cannot bind. */
import { findPlaceholders } from '../numbered-parameters.js';
import { StoredReal, StoredText, type SqlParameter, type SqlStatement } from '../../values.js';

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
