/**
 * Hooks into the `execute()` method of TypeORM's query builders. That method sends its statement through one call of
 * `query()`, and then completes each entity from the returned row with the same index.
 */
import type { QueryResult, QueryRunner } from 'typeorm';
import type { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import type { BuiltQuery, EntityRows } from '../writes/read-back.js';

/** Whether the caller has requested rows with `returning()`. */
export function hasReturningClause({ returning }: QueryExpressionMap): boolean {
  return typeof returning === 'string' || (Array.isArray(returning) && returning.length > 0);
}

/** Runs a builder's statement, and the statements that follow it atomically. */
export type InterceptedQuery = (
  statement: BuiltQuery,
  following?: readonly BuiltQuery[],
) => Promise<QueryResult>;

/**
 * Wraps the runner for a query builder's `execute()`, replacing its `query` method.
 *
 * @param isOwned whether the builder created the runner. TypeORM releases every runner except the one that it was
 * given, so it would also release the wrapper.
 */
export function interceptQuery(
  runner: QueryRunner,
  isOwned: boolean,
  query: InterceptedQuery,
): QueryRunner {
  return new Proxy(runner, {
    get(target, name): unknown {
      if (name === 'query')
        // TypeORM's builders ask for a structured result. Any other query is the application's own.
        return (sql: string, values: unknown[], isStructured: boolean, following?: BuiltQuery[]) =>
          isStructured ? query([sql, values], following) : target.query(sql, values);
      if (name === 'release' && !isOwned) return () => Promise.resolve();
      const member: unknown = Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

const callersRaw = new WeakMap<object, unknown>();

/**
 * Builds a result from which TypeORM completes each entity with the row at the same index, as it does with RETURNING.
 *
 * @param raw the value that {@link restoreRaw} gives the caller instead of `rows`
 */
export function completingResult(write: QueryResult, rows: EntityRows, raw: unknown): QueryResult {
  callersRaw.set(rows, raw);
  return { ...write, raw: rows, records: rows };
}

/** Replaces the rows of a {@link completingResult} after TypeORM has used them. */
export function restoreRaw(result: { raw: unknown }): void {
  const { raw } = result;
  if (Array.isArray(raw) && callersRaw.has(raw)) result.raw = callersRaw.get(raw);
}
