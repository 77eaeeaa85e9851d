/** Keeps what has been derived from recent statements. */

/** The total length of the statements in one cache, before and after the changes. */
const CACHED_CHARACTERS = 1_000_000;

export class SqlCache<Result extends { readonly sql: string }> {
  private readonly results = new Map<string, Result>();
  private characters = 0;

  constructor(private readonly derive: (sql: string) => Result) {}

  get(sql: string): Result {
    const known = this.results.get(sql);
    if (known !== undefined) return known;
    const result = this.derive(sql);
    const size = sql.length + result.sql.length;
    // Do not cache a large result, so that a bulk write does not evict all others.
    if (size > CACHED_CHARACTERS / 4) return result;
    this.characters += size;
    if (this.characters > CACHED_CHARACTERS) {
      this.results.clear();
      this.characters = size;
    }
    this.results.set(sql, result);
    return result;
  }
}
