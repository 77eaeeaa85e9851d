/** Chooses the checks of a column. */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { mappedType } from '../mapped-types.js';
import type { Declaration } from '../value-type.js';
import type { ExactType } from './exact-type.js';
import { exactDecimal, exactInteger } from './numbers.js';
import { exactDate, exactTime, exactTimestamp } from './times.js';

/** @returns undefined for a column whose values need no check */
export function createExactType(column: ColumnMetadata): ExactType | undefined {
  const { entityMetadata: entity, isArray, isVirtualProperty } = column;
  // TypeORM declares an enum as text.
  if (isArray || column.enum) return undefined;
  const type: unknown = mappedType(column.type) ?? column.type;
  const declare = (name: string): Declaration => ({
    database: 'sqlite',
    name: `${entity.name}.${column.propertyPath}`,
    type: name,
  });
  if (type === Date || type === 'datetime') return exactTimestamp(declare('datetime'), column);
  if (type === 'date') return exactDate(declare(type), column.utc, column);
  if (type === 'time') return exactTime(declare(type));
  // SQL determines the numbers of a view and of a virtual column.
  if (entity.tableType === 'view' || isVirtualProperty) return undefined;
  if (type === 'decimal' || type === 'numeric') return exactDecimal(declare('decimal'), column);
  const name = typeof type === 'string' ? type : '';
  if (type === BigInt || /big ?int|int8/.test(name)) return exactInteger(declare('bigint'), column);
  return type === Number || /int(?:eger|2)?$/.test(name)
    ? exactInteger(declare('integer'), column)
    : undefined;
}
