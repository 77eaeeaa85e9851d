/** TypeORM makes JSON of keys, and of rows for its cache. JSON has no form for a bigint; here it gets its digits. */
import { RawSqlResultsToEntityTransformer } from 'typeorm/query-builder/transformer/RawSqlResultsToEntityTransformer.js';
import type { SqlRow } from '../../engine/engine.js';
import { requireApi } from './require-api.js';

const METHOD = 'hashEntityIds';
let isDone = false;

/**
 * Lets TypeORM find the relation ids of an entity with a bigint as its key, as it does whenever `save()` looks for what
 * has changed. For the whole process, since TypeORM makes its transformer itself; what used to throw is all that changes.
 */
export function allowBigintKeys(): void {
  if (isDone) return;
  const { prototype } = RawSqlResultsToEntityTransformer;
  const original: unknown = Reflect.get(prototype, METHOD);
  requireApi(typeof original === 'function', `RawSqlResultsToEntityTransformer.${METHOD}()`);
  isDone = true;
  Object.defineProperty(prototype, METHOD, {
    configurable: true,
    writable: true,
    value(this: unknown, relation: unknown, ids: object): unknown {
      return Reflect.apply(original, this, [relation, withDigits(ids)]);
    },
  });
}

/** Lets rows with bigints be cached; they stay as they are. */
export function cacheable(rows: SqlRow[]): SqlRow[] {
  const toJSON = (): object[] => rows.map(withDigits);
  return Object.defineProperty(rows, 'toJSON', { value: toJSON });
}

function withDigits(values: object): object {
  const entries: [string, unknown][] = Object.entries(values);
  if (!entries.some(([, value]) => typeof value === 'bigint')) return values;
  return Object.fromEntries(
    entries.map(([name, value]) => [name, typeof value === 'bigint' ? `${value}` : value]),
  );
}
