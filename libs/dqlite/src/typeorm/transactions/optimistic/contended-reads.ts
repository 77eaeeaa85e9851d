/** The reads whose results keep changing. A callback takes the lock before such a read, instead of conflicting again. */
import { sameRows } from '../../../client/connection/sequence.js';
import type { SqlStatement } from '../../../client/index.js';
import type { SqlResult } from '../../../engine/engine.js';
import { performance } from '../../../timers.js';

/** A read is optimistic again if its result has stayed the same for this long, or this many times in a row. */
const EXPIRY_MS = 1000;
const MAX_UNCHANGED = 3;

interface Entry {
  readonly changedAt: number;
  /** The last result under the lock. */
  readonly rows: SqlResult['rows'] | undefined;
  unchanged: number;
}

export class ContendedReads {
  /** In the order of `changedAt`. */
  readonly #entries = new Map<string, Entry>();

  has(read: SqlStatement): boolean {
    for (const [key, { changedAt }] of this.#entries) {
      if (performance.now() - changedAt < EXPIRY_MS) return this.#entries.has(keyOf(read));
      this.#entries.delete(key);
    }
    return false;
  }

  add(key: string, rows?: SqlResult['rows']): void {
    this.#entries.delete(key);
    this.#entries.set(key, { changedAt: performance.now(), rows, unchanged: 0 });
  }

  /** Records the result of a read under the lock. */
  observe(read: SqlStatement, rows: SqlResult['rows']): void {
    if (this.#entries.size === 0) return;
    const key = keyOf(read);
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    if (entry.rows === undefined || !sameRows(entry.rows, rows)) this.add(key, rows);
    else if (++entry.unchanged >= MAX_UNCHANGED) this.#entries.delete(key);
  }
}

/** Two reads can have the same key, which only makes one of them take the lock too early. */
export function keyOf({ sql, parameters }: SqlStatement): string {
  return `${parameters.join()} ${sql}`;
}
