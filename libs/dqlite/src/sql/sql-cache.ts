/** Keeps what has been derived from recent statements. */
import { LRUCache } from 'lru-cache';

/** The total length of the statements in one cache, before and after the changes. */
const CACHED_CHARACTERS = 1_000_000;

class SqlCache<Result extends object> extends LRUCache<string, Result> {
  /** The inherited method copies its options even for a known statement, and every query calls it several times. */
  override memo(sql: string): Result {
    return this.get(sql) ?? super.memo(sql);
  }
}

/** @param derive computes the result for `memo()` */
export function sqlCache<Result extends { readonly sql: string }>(
  derive?: (sql: string) => Result,
): LRUCache<string, Result> {
  return new SqlCache({
    maxSize: CACHED_CHARACTERS,
    // Do not cache a large result, so that a bulk write does not evict all others.
    maxEntrySize: CACHED_CHARACTERS / 4,
    sizeCalculation: (result, sql) => Math.max(1, sql.length + result.sql.length),
    ...(derive && { memoMethod: (sql: string) => derive(sql) }),
  });
}
