/** Runs a query once for all callers that ask while it is in progress. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';

export class SingleFlight<T> {
  private running: Promise<T | undefined> | undefined;
  private previous: T | undefined;
  private previousAt = -Infinity;

  /** @param query must have its own timeout, because a caller's signal does not abort it */
  constructor(private readonly query: () => Promise<T>) {}

  /** Returns `undefined` if the query fails, or if `signal` aborts first. */
  async result(signal: AbortSignal): Promise<T | undefined> {
    const running = (this.running ??= this.run());
    return (await untilAbort(running, signal)) ? running : undefined;
  }

  /** Like {@link result}, but falls back to the last successful result. */
  async resultOrPrevious(signal: AbortSignal): Promise<T | undefined> {
    return (await this.result(signal)) ?? this.previous;
  }

  /** The time since the last successful result, in milliseconds. */
  get ageMs(): number {
    return performance.now() - this.previousAt;
  }

  private run(): Promise<T | undefined> {
    return this.query()
      .then(
        (result) => {
          this.previousAt = performance.now();
          return (this.previous = result);
        },
        () => undefined,
      )
      .finally(() => {
        this.running = undefined;
      });
  }
}
