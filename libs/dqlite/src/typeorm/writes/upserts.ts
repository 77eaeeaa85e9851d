/** The parts of an upsert's conflict clause that do not depend on `portedFrom`. */
import type { EntityMetadata } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { quoteAlways } from '../../sql/sql-names.js';
import { NOW } from '../values/column-types.js';

/** The arguments of `orUpdate()`. */
export interface Upsert {
  readonly overwrite?: readonly string[];
  readonly conflict?: string | readonly string[];
  readonly indexPredicate?: string;
  readonly skipUpdateIfNoValuesChanged?: boolean;
}

/** The assignments that set dates only if a value changes, even in nothing but its letter case. */
export function changedDates(
  overwrite: readonly string[],
  entity: EntityMetadata | undefined,
  isDate: (column: ColumnMetadata) => boolean,
): string[] {
  const changed = isChanged(overwrite, ' COLLATE BINARY');
  return otherColumns(entity, overwrite)
    .filter(isDate)
    .map(({ databaseName }) => quoteAlways(databaseName))
    .map((name) => `${name} = CASE WHEN ${changed} THEN ${NOW} ELSE ${name} END`);
}

export function otherColumns(
  entity: EntityMetadata | undefined,
  names: readonly string[],
): ColumnMetadata[] {
  return entity?.columns.filter(({ databaseName }) => !names.includes(databaseName)) ?? [];
}

export function isChanged(names: readonly string[], collation = ''): string {
  return names
    .map((it) => `${quoteAlways(it)} IS NOT EXCLUDED.${quoteAlways(it)}${collation}`)
    .join(' OR ');
}
