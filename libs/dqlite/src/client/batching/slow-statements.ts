/** Remembers which statements take long, so that nobody else has to wait for them in the same transaction. */
import { performance } from 'node:perf_hooks';
import type { Receiver } from '../connection/exchanges.js';
import type { Statement } from '../sql/statement.js';

/** Lower: a pause of our own event loop is taken for it. Higher: more time for which one statement holds up others. */
const SLOW_MS = 250;
const MAX_ENTRIES = 100;

export class SlowStatements {
  readonly #slowSql = new Set<string>();

  has({ sql }: Statement): boolean {
    return this.#slowSql.size > 0 && this.#slowSql.has(sql);
  }

  /** It took so long while others waited for it. */
  record({ sql }: Statement, ms: number): void {
    if (ms < SLOW_MS) return void this.#slowSql.delete(sql);
    if (this.#slowSql.size >= MAX_ENTRIES) this.#slowSql.clear();
    this.#slowSql.add(sql);
  }

  /** For a run by itself: one that is quick is forgiven. */
  timed<T>(statement: Statement, { done, failed }: Receiver<T>): Receiver<T> {
    const start = performance.now();
    return {
      done: (result) => {
        this.record(statement, performance.now() - start);
        done(result);
      },
      failed,
    };
  }
}
