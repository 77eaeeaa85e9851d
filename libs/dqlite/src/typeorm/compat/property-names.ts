/**
 * Caches the last step in which a builder writes its statement: the replacement of property names with column names.
 * For each statement, TypeORM lists all columns and relations of the entity, and compiles a regular expression.
 *
 * The key is the statement before that step. It has the shape of the query and none of its parameters. TypeORM has by
 * then called every transformer and function, and generated every UUID, so the cache predicts nothing about values.
 */
import { type EntityMetadata, type ObjectLiteral, QueryBuilder } from 'typeorm';
import { AbstractSqliteDriver } from 'typeorm/driver/sqlite-abstract/AbstractSqliteDriver.js';
import type { LRUCache } from 'lru-cache';
import { sqlCache } from '../../sql/sql-cache.js';
import { originalMethods } from './original-methods.js';
import { baseOf } from './overrides.js';

interface Replaced {
  /** Everything besides the statement on which TypeORM's result depends. */
  readonly inputs: readonly unknown[];
  readonly sql: string;
}

const caches = new WeakMap<readonly EntityMetadata[], LRUCache<string, Replaced>>();

const hasOriginalStep = originalMethods([QueryBuilder], ['replacePropertyNamesForTheWholeQuery']);
const escapesOriginally = originalMethods([QueryBuilder], ['escape']);
export const hasOriginalEscape = originalMethods([AbstractSqliteDriver], ['escape']);

/** @param replace calls TypeORM's `replacePropertyNamesForTheWholeQuery()` */
export function withColumnNames(
  builder: QueryBuilder<ObjectLiteral>,
  statement: string,
  replace: () => string,
): string {
  const { entityMetadatas, driver } = builder.dataSource;
  if (
    !hasOriginalStep(baseOf(builder)) ||
    !escapesOriginally(builder) ||
    !hasOriginalEscape(driver)
  )
    return replace();
  const { expressionMap: map } = builder;
  const inputs: unknown[] = [map.disableEscaping];
  for (const alias of map.aliases) {
    if (alias.hasMetadata) inputs.push(alias.metadata, map.aliasNamePrefixingEnabled && alias.name);
  }
  const cache = caches.get(entityMetadatas) ?? sqlCache<Replaced>();
  const known = cache.get(statement);
  if (known?.inputs.length === inputs.length && known.inputs.every((it, at) => it === inputs[at]))
    return known.sql;
  const sql = replace();
  caches.set(entityMetadatas, cache.set(statement, { inputs, sql }));
  return sql;
}
