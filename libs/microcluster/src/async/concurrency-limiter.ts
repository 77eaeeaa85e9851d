/** Calls many members a few at a time, so that the calls do not all time out together on a busy cluster. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';

export interface ConcurrencyLimit {
  readonly concurrency: number;
  /** A call that takes more milliseconds no longer delays the next, because its member may be offline. */
  readonly slowMs: number;
}

export class ConcurrencyLimiter {
  private readonly waiting: (() => void)[] = [];
  private running = 0;

  constructor(private readonly pace: ConcurrencyLimit) {}

  /** Runs `call` after the earlier calls have had their turn. Start its timeout inside it. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    if (this.running < this.pace.concurrency) this.running += 1;
    else await new Promise<void>((resolve) => this.waiting.push(resolve));
    const result = Promise.resolve().then(call);
    await untilAbort(Promise.allSettled([result]), timeLimit(this.pace.slowMs));
    const next = this.waiting.shift();
    if (next === undefined) this.running -= 1;
    else next();
    return result;
  }
}

/** A report or a heartbeat makes its member query the leader, which could not respond to all members in time. */
const SURVEY_LIMIT: ConcurrencyLimit = { concurrency: 8, slowMs: 500 };

/** Returns a function like `ask`, whose calls take turns. The timeout of each must begin inside `ask`. */
export function withLimit<T, R>(ask: (member: T) => Promise<R>): (member: T) => Promise<R> {
  const limiter = new ConcurrencyLimiter(SURVEY_LIMIT);
  return (member) => limiter.run(() => ask(member));
}

/** Like `Promise.all(members.map(ask))`, for requests to all members. */
export function mapWithLimit<T, R>(
  members: readonly T[],
  ask: (member: T) => Promise<R>,
): Promise<R[]> {
  return Promise.all(members.map(withLimit(ask)));
}
