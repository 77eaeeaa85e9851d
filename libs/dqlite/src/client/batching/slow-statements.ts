/** Tracks slow statements, so that they are not batched and do not delay other writes. */
import { performance } from 'node:perf_hooks';
import type { Receiver } from '../connection/exchanges.js';
import type { Statement } from '../../sql/statement.js';

/**
 * With a lower value, a pause of the event loop looks like a slow statement. With a higher value, one statement can
 * delay a batch for longer.
 */
export const SLOW_MS = 250;
const MAX_ENTRIES = 100;

export class SlowStatements {
  readonly #slowSql = new Set<string>();

  has({ sql }: Statement): boolean {
    return this.#slowSql.size > 0 && this.#slowSql.has(sql);
  }

  /** Records how long a run of the statement took. */
  record({ sql }: Statement, ms: number): void {
    if (ms < SLOW_MS) return void this.#slowSql.delete(sql);
    if (this.#slowSql.size >= MAX_ENTRIES) this.#slowSql.clear();
    this.#slowSql.add(sql);
  }

  /** Wraps `receiver` to time an unbatched run. After a fast run, the statement can be batched again. */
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
