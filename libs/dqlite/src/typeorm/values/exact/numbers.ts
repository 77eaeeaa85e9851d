/** SQLite stores a number as a 64-bit integer if it is one, and otherwise as the nearest float. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { formOf, isBigint } from '../column-types.js';
import { mappedType } from '../mapped-types.js';
import { InvalidValue } from '../parameters.js';
import { parseDecimal, rescale, toExactFloat } from '../decimal.js';
import { EXACT_DIGITS, inexact } from '../numbers.js';
import { raiseInvalid } from '../value-errors.js';
import { type Declaration, needs, valueType } from '../value-type.js';
import type { ExactType } from './exact-type.js';

/** The text that SQLite converts to a number. It stores any other text as it is. */
const NUMERIC = /^\s*[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?\s*$/i;

const INT64 = 'an integer from -9223372036854775808 to 9223372036854775807';

export function exactInteger(declaration: Declaration, column: ColumnMetadata): ExactType {
  const outOfRange = needs(declaration, `${INT64}; use a 'text' column for a longer one`, 'range');
  // TypeORM reads a column that declares no type with parseInt().
  const fraction =
    column.type === Number
      ? needs(declaration, "a whole number; round the value, or give the column the type 'double'")
      : undefined;
  const readable = readableInteger(declaration, column);
  const exact = (value: unknown): unknown => toExact(value, declaration);
  // Any other column has no integers that a rounded operand could match.
  const operand = declaration.type === 'bigint' ? exact : (value: unknown): unknown => value;
  const type = valueType(declaration, {
    encode(value) {
      const given = typeof value === 'string' && NUMERIC.test(value) ? Number(value) : value;
      const stored = exact(value);
      if (typeof stored === 'bigint')
        return BigInt.asIntN(64, stored) === stored ? readable.check(stored) : outOfRange;
      if (typeof given !== 'number') return checkText(value, declaration, column);
      if (Math.abs(given) >= 2 ** 63) return outOfRange;
      if (fraction && given % 1) return fraction;
      // A property declared string may hold a 64-bit integer, which must be stored and compared as an integer.
      const isDigits = isBigint(column) && typeof stored === 'string' && /^-?\d+$/.test(stored);
      return isDigits ? BigInt(stored) : stored;
    },
    operand,
    // An integer that overflows becomes a float, and a float beyond 2^53 has lost digits.
    encodeSql: ({ value, previous }) =>
      `CASE ${readable.sql(value)}WHEN typeof(${value}) != 'real' THEN ${value} ` +
      `WHEN abs(${value}) >= 9e15 THEN ${raiseInvalid(outOfRange)} ` +
      (fraction
        ? `WHEN ${value} != round(${value}) AND typeof(${previous}) != 'real' THEN ${raiseInvalid(fraction)} `
        : '') +
      `ELSE ${value} END`,
  });
  return { ...type, ...bounds(operand) };
}

export function exactDecimal(declaration: Declaration, column: ColumnMetadata): ExactType {
  const readable = readableInteger(declaration, column);
  // The types `dec` and `fixed` print a float with all digits of their scale.
  const printedScale = mappedType(column.type) === undefined ? undefined : column.scale;
  const operand = (value: unknown): unknown => {
    const stored = toExact(value, declaration);
    const isPrinted =
      stored instanceof InvalidValue &&
      printedScale !== undefined &&
      Number(value).toFixed(printedScale) === value;
    return isPrinted ? Number(value) : stored;
  };
  const invalid = raiseInvalid(inexact(declaration));
  const type = valueType(declaration, {
    encode(value) {
      const stored = operand(value);
      return typeof stored === 'bigint'
        ? readable.check(stored)
        : checkText(stored, declaration, column);
    },
    operand,
    encodeSql: ({ value }) =>
      `CASE ${readable.sql(value)}WHEN typeof(${value}) = 'real' AND abs(${value}) >= 9e15 THEN ${invalid} ELSE ${value} END`,
  });
  const sumSql = `CASE ${readable.sql('computed')}WHEN typeof(computed) != 'real' THEN computed ELSE ${roundedSumSql(column.scale, invalid)} END`;
  return { ...type, ...bounds(operand), sumSql };
}

/** SQLite stores other text as it is, and computes with its first digits. A transformer may intend that, to encrypt. */
function checkText(value: unknown, declaration: Declaration, column: ColumnMetadata): unknown {
  const isText = typeof value === 'string' && !column.transformer && !NUMERIC.test(value);
  return isText ? needs(declaration, "a number, such as 1500 or '1.50'") : value;
}

/** No stored value equals a decimal with too many digits, so the floats next to it are exact bounds. */
function bounds(operand: (value: unknown) => unknown): Pick<ExactType, 'lowest' | 'highest'> {
  const bound = (value: unknown, direction: bigint): unknown => {
    const exact = operand(value);
    if (!(exact instanceof InvalidValue)) return exact;
    const float = Number(value);
    const [given, nearest] = [value, float].map((it) => parseDecimal(String(it)));
    // There are integers between these floats.
    if (!given || !nearest || (Math.abs(float) >= 2 ** 53 && Math.abs(float) <= 2 ** 63))
      return exact;
    const scale = Math.max(given.scale, nearest.scale);
    if ((rescale(nearest, scale).units - rescale(given, scale).units) * direction > 0) return float;
    const floats = Float64Array.of(float);
    const bits = new BigInt64Array(floats.buffer);
    bits[0] = (bits[0] ?? 0n) + (given.units < 0 ? -direction : direction);
    return floats[0];
  };
  return { lowest: (value) => bound(value, 1n), highest: (value) => bound(value, -1n) };
}

/** @returns the value in a form that SQLite stores without rounding it, or an `InvalidValue` if there is none */
function toExact(value: unknown, declaration: Declaration): unknown {
  if (typeof value !== 'string') return value;
  if ((value.length <= EXACT_DIGITS && !/e/i.test(value)) || !NUMERIC.test(value)) return value;
  const decimal = parseDecimal(value);
  if (decimal === undefined) return inexact(declaration);
  const { units } = rescale(decimal, 0);
  const isWhole = rescale({ units, scale: 0 }, decimal.scale).units === decimal.units;
  if (isWhole && BigInt.asIntN(64, units) === units) return units;
  return toExactFloat(decimal) ?? inexact(declaration);
}

/** A property declared `number` cannot be read if its column holds an integer that no float equals. */
function readableInteger(
  declaration: Declaration,
  column: ColumnMetadata,
): { check(value: bigint): unknown; sql(value: string): string } {
  if (formOf(column) !== 'number') return { check: (value) => value, sql: () => '' };
  const advice = 'an integer that a number represents exactly; declare the property as bigint';
  const invalid = needs(declaration, advice, 'range');
  return {
    check: (value) => (BigInt(Number(value)) === value ? value : invalid),
    sql: (value) =>
      `WHEN typeof(${value}) = 'integer' AND ${value} != ${value} * 1.0 THEN ${raiseInvalid(invalid)} `,
  };
}

/**
 * Rounds a sum to 15 digits of its largest term, which is exact if both terms end within those digits. Otherwise the sum
 * has lost digits. That is accepted beyond the declared scale, and for a term that is no exact decimal, such as 1 / 3.
 * Any amount but a string may be such a term, even if it has few digits.
 */
function roundedSumSql(scale: number | undefined, invalid: string): string {
  const exponent = "substr(printf('%.14e', max(abs(computed), abs(previous), abs(step))), 18)";
  const factor = `CAST('1e' || min(22, 14 - ${exponent}) AS real)`;
  const fits = (term: string): string => `round(${term} * factor) / factor = ${term}`;
  // One in ten random floats has only 15 digits, so a column without a scale assumes fewer.
  const digits = scale === undefined ? 12 : EXACT_DIGITS;
  const isFloat = (term: string): string =>
    `typeof(${term}) = 'real' AND CAST(printf('%.${digits}g', ${term}) AS real) != ${term}`;
  const isBeyondScale = scale === undefined ? '' : `factor >= 1e${scale} OR `;
  const isTolerated = `${isBeyondScale}step = 0 OR factor >= 1 AND (typeof(amount) != 'text' OR ${isFloat('step')} OR ${isFloat('previous')} AND computed != previous)`;
  return (
    `(SELECT CASE WHEN factor >= 1 AND ${fits('previous')} AND ${fits('step')} THEN round(computed * factor) / factor ` +
    `WHEN ${isTolerated} THEN computed ELSE ${invalid} END FROM (SELECT ${factor} AS factor))`
  );
}
