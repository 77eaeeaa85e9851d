/** The conversions of integers, booleans, decimals and floats, and the types of COUNT, SUM and AVG. */
import { parseBoolean } from './arrays.js';
import type { InvalidValue } from './parameters.js';
import {
  type Decimal,
  formatDecimal,
  parseDecimal,
  rescale,
  significantPlaces,
  toExactFloat,
} from './decimal.js';
import {
  checked,
  type ComputedValue,
  type Declaration,
  type Dialect,
  needs,
  parameterText,
  type ValueType,
  valueType,
} from './value-type.js';

/** The number of significant digits that a float holds exactly. */
export const EXACT_DIGITS = 15;

export const INTEGER_BITS: Readonly<Record<string, number>> = {
  tinyint: 8,
  smallint: 16,
  mediumint: 24,
  integer: 32,
  bigint: 64,
};

export function integerType(column: Declaration): ValueType {
  const [min, max] = integerRange(column);
  const outOfRange = needs(column, `an integer from ${min} to ${max}`, 'range');
  const isPostgres = column.database === 'postgres';
  return valueType(column, {
    encode(value) {
      const text = parameterText(value, column) ?? '';
      // MySQL rounds a fraction.
      const decimal = isPostgres && /[.e]/i.test(text) ? undefined : parseDecimal(text);
      if (decimal === undefined) return needs(column, 'an integer');
      const { units } = rescale(decimal, 0);
      return units < min || units > max ? outOfRange : toInteger(units);
    },
    ...(!isPostgres && { operand: numericOperand(column) }),
    driverValue: (stored) => (column.type === 'bigint' ? String(stored) : stored),
    encodeSql({ value }) {
      // A float beyond 2^53 has lost digits. An integer that overflows becomes such a float.
      const rounded = `CASE WHEN typeof(${value}) = 'integer' THEN ${value} WHEN ${isNumber(value)} AND abs(${value}) < 9e15 THEN round(${value}) END`;
      return checked(`${rounded} BETWEEN ${min} AND ${max}`, rounded, outOfRange);
    },
  });
}

function integerRange({ type, unsigned }: Declaration): [min: bigint, max: bigint] {
  const bits = INTEGER_BITS[type];
  if (bits === undefined) return [1901n, 2155n];
  // SQLite's integers are signed, so an unsigned bigint has only 63 bits.
  const limit = 2n ** BigInt(unsigned ? Math.min(bits, 63) : bits - 1);
  return [unsigned ? 0n : -limit, limit - 1n];
}

function toInteger(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** MySQL also has the year 0000, and adds a century to other numbers below 100. */
export function yearType(column: Declaration): ValueType {
  const integer = integerType(column);
  const encode = (value: unknown): unknown =>
    value === 0 || value === '0000' ? 0 : integer.encode(value);
  return {
    ...integer,
    encode,
    encodeSql: (computed) =>
      `CASE ${computed.value} WHEN 0 THEN 0 ELSE ${integer.encodeSql?.(computed)} END`,
    operand: (value, isWrite) =>
      Number(value) >= 100 ? integer.operand(value, isWrite) : encode(value),
  };
}

export function booleanType(column: Declaration): ValueType {
  if (column.database === 'mysql') {
    return { ...integerType({ ...column, type: 'tinyint' }), decode: toBoolean };
  }
  const invalid = needs(column, 'a boolean');
  return valueType(column, {
    encode(value) {
      const flag = parseBoolean(parameterText(value, column)?.trim());
      return flag === undefined ? invalid : Number(flag);
    },
    driverValue: toBoolean,
    encodeSql: ({ value }) => checked(`${value} IN (0, 1)`, value, invalid),
  });
}

function toBoolean(stored: unknown): boolean {
  return parseBoolean(stored) ?? Boolean(stored);
}

/** A decimal is stored as the float that prints as it, so plain SQL and indexes work on it as on any number. */
export function decimalType(column: Declaration): ValueType {
  const { precision, scale, unsigned } = column;
  const limit = precision === undefined ? undefined : `1e${precision - (scale ?? 0)}`;
  const lowest = unsigned ? 'that is not negative, and ' : `above -${limit} and `;
  const outOfRange = needs(column, `a number ${lowest}below ${limit}`, 'range');
  const toScale = (decimal: Decimal): Decimal => rescale(decimal, scale ?? decimal.scale);
  return valueType(column, {
    encode(value) {
      const given = parseDecimal(parameterText(value, column));
      if (given === undefined) return needs(column, 'a decimal number');
      const float = toExactFloat(toScale(given));
      if (float === undefined) return inexact(column);
      const fits = Math.abs(float) < Number(limit ?? Infinity) && !(unsigned && given.units < 0n);
      return fits ? float : outOfRange;
    },
    operand: numericOperand(column),
    driverValue(stored) {
      const decimal = typeof stored === 'string' ? undefined : parseDecimal(String(stored));
      return decimal === undefined ? stored : formatDecimal(toScale(decimal));
    },
    encodeSql(computed) {
      const rounded = roundedDecimalSql(column, computed);
      if (limit === undefined) return rounded;
      const fits = `abs(rounded) < ${limit}${unsigned ? ' AND rounded >= 0' : ''}`;
      return `(SELECT ${checked(fits, 'rounded', outOfRange)} FROM (SELECT ${rounded} AS rounded))`;
    },
  });
}

/**
 * Rounds twice: to 15 digits, which removes the error of floating-point arithmetic, and then to the scale. That error
 * is relative to the operands, so the digits are counted on the larger of the old and the new value. The last step
 * divides two exact integers, and therefore yields the same float as `encode()`.
 */
function roundedDecimalSql(column: Declaration, computed: ComputedValue): string {
  const { value, literals } = computed;
  const previous = `coalesce(${computed.previous}, 0)`;
  const scale = Math.min(column.scale ?? Infinity, 22);
  const magnitude = `CAST(max(abs(${value}), abs(${previous})) AS integer)`;
  const factor = `CAST('1e' || (${EXACT_DIGITS} - length(ltrim(${magnitude}, '0'))) AS real)`;
  const units = `round(${value} * factor)`;
  // The scale may exceed the available digits. The operands must then fit, and the result must end before the last two.
  const written = Math.max(0, ...literals.map(significantPlaces));
  const isExact = `factor >= 1e${written} AND round(${previous} * factor) / factor = ${previous} AND ${units} % 100 = 0`;
  const rounded =
    `(SELECT CASE WHEN factor >= 1e${scale} THEN round(${units} / (factor / 1e${scale})) / 1e${scale} ` +
    `ELSE ${checked(isExact, `${units} / factor`, inexact(column))} END FROM (SELECT ${factor} AS factor))`;
  return checked(isNumber(value), rounded, needs(column, 'a decimal number'));
}

/** Removes the error of floating-point arithmetic from a value with that scale. As floats, `0.3 - 0.1` is less than 0.2. */
export function exactDecimalSql(value: string, scale: number | undefined): string {
  return scale && scale <= EXACT_DIGITS ? `(round((${value}) * 1e${scale}) / 1e${scale})` : value;
}

export function inexact(column: Declaration): InvalidValue {
  const advice =
    "round the value, store its smallest unit in a 'bigint' column, or use a 'text' column";
  return needs(
    column,
    `at most ${EXACT_DIGITS} significant digits to stay exact; ${advice}`,
    'range',
  );
}

/** The comparison converts text that is a number, and only such text. */
function isNumber(value: string): string {
  return `${value} = CAST(${value} AS numeric)`;
}

function numericOperand(column: Declaration): ValueType['operand'] {
  return (value, isWrite) => {
    const decimal = parseDecimal(parameterText(value, column));
    if (decimal === undefined) {
      // MySQL reads the number at the start of a string.
      const isTolerated = column.database === 'mysql' && !isWrite && typeof value === 'string';
      return isTolerated ? Number.parseFloat(value) || 0 : needs(column, 'a number');
    }
    if (column.type === 'float' || column.type === 'double') return Number(formatDecimal(decimal));
    const { units, scale } = decimal;
    const isInteger =
      column.type !== 'decimal' && scale === 0 && BigInt.asIntN(64, units) === units;
    return isInteger ? toInteger(units) : (toExactFloat(decimal) ?? inexact(column));
  };
}

/** The type `float` has single precision. */
export function floatType(column: Declaration): ValueType {
  const { database, type, precision = Infinity, scale, unsigned } = column;
  const typeLimit = type === 'float' ? 2 ** 128 : Infinity;
  const limit = scale === undefined ? typeLimit : 10 ** (precision - scale);
  const outOfRange = needs(column, 'a number in the range of its type', 'range');
  const isPostgres = database === 'postgres';
  const print = (float: number): number => {
    if (scale !== undefined) return Number(float.toFixed(scale));
    if (type !== 'float') return float;
    return isPostgres ? shortestSingle(float) : Number(float.toPrecision(6));
  };
  return valueType(column, {
    encode(value) {
      const text = parameterText(value, column) ?? '';
      if (isPostgres && /^-?Infinity$/.test(text)) return Number(text);
      if (parseDecimal(text) === undefined) return needs(column, 'a number');
      const given = isPostgres || scale !== undefined ? print(Number(text)) : Number(text);
      // MySQL compares the single-precision value with an operand of double precision.
      const float =
        type === 'float' && !isPostgres && scale === undefined ? Math.fround(given) : given;
      const fits = Math.abs(float) < limit && !(unsigned && float < 0);
      return fits ? float : outOfRange;
    },
    ...(!isPostgres && { operand: numericOperand(column) }),
    driverValue: (stored) => (typeof stored === 'number' ? print(stored) : stored),
    encodeSql({ value }) {
      const rounded = scale === undefined ? value : `round(${value} * 1e${scale}) / 1e${scale}`;
      const conditions = [isNumber(value)];
      if (unsigned) conditions.push(`${value} >= 0`);
      if (limit < Infinity) conditions.push(`abs(${rounded}) < ${limit}`);
      return checked(conditions.join(' AND '), rounded, outOfRange);
    },
  });
}

/** The shortest decimal that has the same single-precision value, which is what PostgreSQL prints. */
export function shortestSingle(float: number): number {
  const single = Math.fround(float);
  for (let digits = 1; digits <= 9; digits += 1) {
    const candidate = Number(single.toPrecision(digits));
    if (Math.fround(candidate) === single) return candidate;
  }
  return single;
}

/** The decimal places that are added exactly if a column has no scale, or one that exceeds a float. */
const ASSUMED_SCALE = 8;

export function countType(database: Dialect): ValueType {
  return integerType({ database, name: 'COUNT()', type: 'bigint' });
}

/** @returns undefined if the column is not numeric */
export function totalType(aggregate: 'SUM' | 'AVG', column: Declaration): ValueType | undefined {
  const { database, name, type } = column;
  if (type === 'float' || type === 'double') {
    const keepsType = aggregate === 'SUM' && database === 'postgres';
    const scale =
      aggregate === 'AVG' && column.scale !== undefined ? column.scale + 4 : column.scale;
    return floatType({ database, name, type: keepsType ? type : 'double', scale });
  }
  if (type !== 'decimal' && INTEGER_BITS[type] === undefined) return undefined;
  const total = { database, name, type: 'decimal' };
  if (aggregate === 'AVG') {
    return decimalType({ ...total, scale: database === 'mysql' ? (column.scale ?? 0) + 4 : 16 });
  }
  if (database === 'postgres' && (type === 'smallint' || type === 'integer')) {
    return integerType({ ...total, type: 'bigint' });
  }
  const sum = decimalType({ ...total, scale: column.scale });
  if (type !== 'decimal') return sum;
  return {
    ...sum,
    driverValue: (it) => sum.driverValue(Number(Number(it).toPrecision(EXACT_DIGITS))),
  };
}

/**
 * Adds decimals in their smallest unit, because the rounding errors of floats would accumulate.
 *
 * @returns undefined if SQLite's own function is as exact
 */
export function exactTotalSql(
  aggregate: 'SUM' | 'AVG',
  column: string,
  { type, scale }: Declaration,
): string | undefined {
  if (type !== 'decimal' || scale === 0) return undefined;
  const factor = `1e${scale !== undefined && scale <= EXACT_DIGITS ? scale : ASSUMED_SCALE}`;
  const units = `round(${column} * ${factor})`;
  const remainder =
    factor === `1e${scale}` ? '' : ` + sum(${column} - ${units} / ${factor}) * ${factor}`;
  const count = aggregate === 'AVG' ? ` * count(${column})` : '';
  return `((sum(${units})${remainder}) / (${factor}${count}))`;
}
