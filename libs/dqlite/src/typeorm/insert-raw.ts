/** Decides the form of `InsertResult.raw`, which released programs rely on: the stored rows, or the id of the last row. */
import type { ObjectLiteral } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';

/**
 * Whether a reloaded column gets a value that the database computes. `raw` then has the rows.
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
