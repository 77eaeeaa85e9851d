/**
 * TypeORM serializes keys and cached rows as JSON, which throws for a bigint. These helpers convert bigints to strings
 * first.
 */
import { RawSqlResultsToEntityTransformer } from 'typeorm/query-builder/transformer/RawSqlResultsToEntityTransformer.js';
import type { SqlRow } from '../../engine/engine.js';
import { wrapMethod } from './original-methods.js';

/**
 * Lets TypeORM load the relation ids of an entity with a bigint key, which `save()` does to detect changes.
 *
 * TypeORM instantiates its transformer itself, so this patches the private method `hashEntityIds` for the whole
 * process. It affects only calls that would otherwise throw.
 */
export function allowBigintKeys(): void {
  wrapMethod(
    RawSqlResultsToEntityTransformer,
    'hashEntityIds',
    (hash: (relation: unknown, ids: object) => unknown) =>
      function (this: unknown, relation: unknown, ids: object): unknown {
        return hash.call(this, relation, stringifyBigints(ids));
      },
  );
}

/** Makes rows with bigints serializable for the query cache, without changing their values. */
export function cacheable(rows: SqlRow[]): SqlRow[] {
  const toJSON = (): object[] => rows.map(stringifyBigints);
  return Object.defineProperty(rows, 'toJSON', { value: toJSON });
}

function stringifyBigints(values: object): object {
  const entries: [string, unknown][] = Object.entries(values);
  if (!entries.some(([, value]) => typeof value === 'bigint')) return values;
  return Object.fromEntries(
    entries.map(([name, value]) => [name, typeof value === 'bigint' ? `${value}` : value]),
  );
}
