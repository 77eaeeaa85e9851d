/** An LRU cache of the statements that are prepared on one connection. */

/**
 * A counter shared by the connections of one client. Each schema change increments it, which invalidates prepared
 * statements.
 */
export interface SchemaGeneration {
  value: number;
}

/** How to send a statement: by its id, or as text. At its second use, it is worth preparing. */
export type Preparation = number | 'send-text' | 'prepare';

export class StatementCache {
  readonly #capacity: number;
  readonly #schema: SchemaGeneration;
  #generation: number;
  /** A statement that was seen once has no id yet. */
  readonly #ids = new Map<string, number | 'prepare'>();
  #stale: number[] = [];

  /** @param capacity the number of statements to cache; 0 disables preparing. Each one uses memory on the server. */
  constructor(capacity: number, schema: SchemaGeneration) {
    this.#capacity = capacity;
    this.#schema = schema;
    this.#generation = schema.value;
  }

  /** Decides how to run `sql`, and counts it as used. */
  next(sql: string): Preparation {
    if (this.#capacity === 0) return 'send-text';
    if (this.#generation !== this.#schema.value) this.clear();
    const id = this.#ids.get(sql);
    if (id === undefined) {
      this.#put(sql, 'prepare');
      return 'send-text';
    }
    if (id !== 'prepare') this.#put(sql, id);
    return id;
  }

  /** Whether `sql` has a valid prepared statement. */
  has(sql: string): boolean {
    return this.#generation === this.#schema.value && typeof this.#ids.get(sql) === 'number';
  }

  prepared(sql: string, id: number): void {
    this.#put(sql, id);
  }

  /** Whether any statement ids need to be finalized. */
  get hasStale(): boolean {
    return this.#stale.length > 0;
  }

  /** Returns the statement ids to finalize on the server. Each is returned once. */
  takeStale(): number[] {
    if (this.#stale.length === 0) return this.#stale;
    return this.#stale.splice(0);
  }

  /** Empties the cache and marks all statement ids as stale. */
  clear(): void {
    for (const id of this.#ids.values()) if (id !== 'prepare') this.#stale.push(id);
    this.#ids.clear();
    this.#generation = this.#schema.value;
  }

  #put(sql: string, id: number | 'prepare'): void {
    this.#ids.delete(sql);
    this.#ids.set(sql, id);
    if (this.#ids.size <= this.#capacity) return;
    for (const [oldest, oldestId] of this.#ids) {
      this.#ids.delete(oldest);
      if (oldestId !== 'prepare') this.#stale.push(oldestId);
      return;
    }
  }
}
