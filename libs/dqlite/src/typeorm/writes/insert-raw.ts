/**
 * Decides whether `InsertResult.raw` holds the stored rows or the id of the last row. Applications rely on this
 * behavior.
 */
import type { ObjectLiteral } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';

/**
 * Whether the database computes the value of any reloaded column. In that case, `raw` holds the rows.
 *
 * @param inserted the columns that the INSERT names
 */
export function hasComputedValues(
  reloaded: readonly ColumnMetadata[],
  inserted: readonly ColumnMetadata[],
  valueSets: readonly ObjectLiteral[],
): boolean {
  return reloaded.some((column) => {
    const values: unknown[] = valueSets.map((valueSet) => column.getEntityValue(valueSet));
    if (column.generationStrategy === 'increment') {
      return values.length > 1 && values.some((value) => value !== undefined);
    }
    const isComputed = (value: unknown): boolean =>
      value === undefined ? !hasPlainDefault(column) : typeof value === 'function';
    return !inserted.includes(column) || values.some(isComputed);
  });
}

function hasPlainDefault(column: ColumnMetadata): boolean {
  const { type, default: value } = column;
  if (column.generationStrategy === 'uuid') return true;
  if (column.transformer) return false;
  if (column.isVersion || column.isDeleteDate || column.isCreateDate || column.isUpdateDate) {
    return true;
  }
  if (type === String || type === 'varchar' || type === 'text') return typeof value === 'string';
  if (type === Boolean || type === 'boolean') return typeof value === 'boolean';
  if (type === 'integer' || type === 'int') return Number.isInteger(value);
  return type === Number && typeof value === 'number';
}
