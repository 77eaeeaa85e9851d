/** The types of COUNT, SUM and AVG, on which `count()`, `sum()` and `average()` are built. */
import { decimalType, EXACT_DIGITS, floatType, INTEGER_BITS, integerType } from './numbers.js';
import type { PortedFrom } from './ported-from.js';
import type { Declaration, ValueType } from './value-type.js';

export function countType(database: PortedFrom): ValueType {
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
  if (type !== 'decimal' || !scale || scale > EXACT_DIGITS) return undefined;
  const count = aggregate === 'AVG' ? ` * count(${column})` : '';
  return `(sum(round(${column} * 1e${scale})) / (1e${scale}${count}))`;
}
