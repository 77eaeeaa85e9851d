/**
 * `save()` converts what a statement has returned once more. A value of JSON, or of a column with a transformer, would not
 * survive that, so it is handed over with a sign that it is converted.
 */
import type { DataSource, ObjectLiteral } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import type { EntityMetadata } from 'typeorm/metadata/EntityMetadata.js';
import { PassingScopes } from '../on-demand-async-storage.js';

const persisting = new PassingScopes<true>();
/** Whether any entity among them has such a column. Others need no scope, which every promise would pay for. */
const haveConverted = new WeakMap<readonly EntityMetadata[], boolean>();

/** A value as the property of an entity has it. */
class Converted {
  constructor(readonly value: unknown) {}
}

/** Runs a method of the entity manager that saves entities. */
export function whilePersisting<T>({ entityMetadatas }: DataSource, save: () => T): T {
  let isNeeded = haveConverted.get(entityMetadatas);
  if (isNeeded === undefined) {
    isNeeded = entityMetadatas.some(({ columns }) => columns.some(isConvertedOnce));
    haveConverted.set(entityMetadatas, isNeeded);
  }
  return isNeeded ? persisting.run(true, save) : save();
}

/** Runs what is somebody else's, such as a subscriber. */
export function notPersisting<T>(work: () => T): T {
  return persisting.outside(work);
}

/** @returns the value, if it needs no conversion any more */
export function alreadyConverted(value: unknown): { readonly value: unknown } | undefined {
  return value instanceof Converted ? value : undefined;
}

/**
 * Signs what a statement has generated, where `save()` asked for it.
 *
 * @param callsListeners what the query builder was told; `save()` calls them itself
 */
export function signConverted(
  metadata: EntityMetadata,
  generatedMaps: readonly (ObjectLiteral | undefined)[],
  callsListeners: boolean,
): void {
  if (callsListeners || persisting.get() !== true) return;
  const columns = metadata.columns.filter(isConvertedOnce);
  for (const map of generatedMaps) {
    if (map === undefined) continue;
    for (const column of columns) {
      const value: unknown = column.getEntityValue(map);
      if (value === undefined || value === null) continue;
      column.setEntityValue(map, new Converted(value));
    }
  }
}

function isConvertedOnce({ transformer, type }: ColumnMetadata): boolean {
  return transformer !== undefined || type === 'simple-json' || type === 'json' || type === 'jsonb';
}
