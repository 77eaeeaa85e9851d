/** The types of COUNT, SUM and AVG, on which `count()`, `sum()` and `average()` are built. */
import { decimalType, EXACT_DIGITS, floatType, INTEGER_BITS, integerType } from './numbers.js';
import type { Declaration, Dialect, ValueType } from './value-type.js';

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
