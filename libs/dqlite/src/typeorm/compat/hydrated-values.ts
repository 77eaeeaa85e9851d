/**
 * `save()` hydrates the values that a statement has returned a second time. That would corrupt JSON values and the
 * values of columns with a transformer, so they are wrapped in a marker that the driver recognizes.
 */
import type { DataSource, EntityMetadata, ObjectLiteral } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { AsyncScopes } from '../async-scopes.js';

const persisting = new AsyncScopes<true>();
/** Whether any entity of a data source has such a column. If none has, `save()` avoids the cost of an async scope. */
const hasMarkedColumns = new WeakMap<readonly EntityMetadata[], boolean>();

/** A value that already has the form of the entity's property. */
export class Hydrated {
  constructor(readonly value: unknown) {}
}

/** Runs an entity manager method that saves entities. */
export function whilePersisting<T>({ entityMetadatas }: DataSource, save: () => T): T {
  const isNeeded = hasMarkedColumns.getOrInsertComputed(entityMetadatas, () =>
    entityMetadatas.some(({ columns }) => columns.some(needsMarker)),
  );
  return isNeeded ? persisting.run(true, save) : save();
}

/** Runs application code, such as a subscriber, outside the scope of {@link whilePersisting}. */
export function outsidePersisting<T>(work: () => T): T {
  return persisting.outside(work);
}

/** Marks the values that a statement has generated, if `save()` issued the statement. */
export function markHydrated(
  { mainAlias, callListeners }: QueryExpressionMap,
  generatedMaps: readonly (ObjectLiteral | undefined)[] = [],
): void {
  // The builders of `save()` call no listeners, because it calls them itself.
  if (callListeners || !mainAlias?.hasMetadata || persisting.get() !== true) return;
  const columns = mainAlias.metadata.columns.filter(needsMarker);
  for (const map of generatedMaps) {
    if (map === undefined) continue;
    for (const column of columns) {
      const value: unknown = column.getEntityValue(map);
      if (value === undefined || value === null) continue;
      column.setEntityValue(map, new Hydrated(value));
    }
  }
}

function needsMarker({ transformer, type }: ColumnMetadata): boolean {
  return transformer !== undefined || type === 'simple-json' || type === 'json' || type === 'jsonb';
}
