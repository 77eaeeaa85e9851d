/** Remembers which statements take long, so that nobody else has to wait for them in the same transaction. */
import { performance } from 'node:perf_hooks';
import type { Receiver } from '../connection/exchanges.js';
import type { Statement } from '../sql/statement.js';

/** Lower: a pause of our own event loop is taken for it. Higher: more time for which one statement holds up others. */
const SLOW_MS = 250;
const MAX_REMEMBERED = 100;

export class SlowStatements {
  readonly #texts = new Set<string>();

  has({ sql }: Statement): boolean {
    return this.#texts.size > 0 && this.#texts.has(sql);
  }

  /** It took so long while others waited for it. */
  took({ sql }: Statement, ms: number): void {
    if (ms < SLOW_MS) return void this.#texts.delete(sql);
    if (this.#texts.size >= MAX_REMEMBERED) this.#texts.clear();
    this.#texts.add(sql);
  }

  /** For a run by itself: one that is quick is forgiven. */
  timing<T>(statement: Statement, { done, failed }: Receiver<T>): Receiver<T> {
    const start = performance.now();
    return {
      done: (answer) => {
        this.took(statement, performance.now() - start);
        done(answer);
      },
      failed,
    };
  }
}
