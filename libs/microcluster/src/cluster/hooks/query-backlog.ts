/** Holds the queries of background work until the application may use the database. */
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { setImmediate } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';

/**
 * How many ticks of one timer can wait. A consumer stays below this, because it waits with at most one query for each
 * job that it runs concurrently. A timer has no such limit, and a daemon can wait for months.
 */
export const MAX_TICKS_PER_CALL_SITE = 1_000;

/** Enough stack frames to get past TypeORM's frames to the application's code. */
const CALL_SITE_FRAMES = 50;

interface WaitingQuery {
  readonly mayRun: () => boolean;
  readonly resume: (done: () => void) => void;
}

/** The waiting queries that have the same stack trace. */
interface CallSite {
  /** Event loop turns in which queries arrived. A `Promise.all()` of many queries counts once. */
  ticks: number;
  lastTurn: number;
  queries: number;
  hasWarned: boolean;
}

/** Resumes queries one at a time, oldest first, so that a long backlog does not run into its own deadlines. */
export class QueryBacklog {
  private readonly waiting = new Set<WaitingQuery>();
  private readonly callSites = new Map<string, CallSite>();
  private isBusy = false;
  private turn = 0;
  private isTurnOpen = false;

  constructor(private readonly logger: Pick<EventLogger, 'warn'>) {}

  get size(): number {
    return this.waiting.size;
  }

  /**
   * Waits until `mayRun()` is true after a call of {@link resume}.
   *
   * Beyond {@link MAX_TICKS_PER_CALL_SITE}, the query is dropped: only `signal` settles the promise, so the garbage
   * collector frees the tick. A rejection would be unhandled in most timers, and would end the process.
   *
   * @returns a function that the caller must call when its query has finished
   * @throws the reason of `signal`
   */
  wait(mayRun: () => boolean, signal?: AbortSignal): Promise<() => void> {
    signal?.throwIfAborted();
    const uncount = this.count(stackTrace());
    return new Promise((resolve, reject) => {
      const remove = (): void => {
        removeAbortHandler(signal, abort);
        this.waiting.delete(query);
        uncount?.();
      };
      const abort = (): void => {
        remove();
        reject(signal?.reason);
      };
      const resume = (done: () => void): void => {
        remove();
        resolve(done);
      };
      const query = { mayRun, resume };
      addAbortHandler(signal, abort);
      if (uncount !== undefined) this.waiting.add(query);
    });
  }

  /** Resumes the queries that may run now. */
  resume(): void {
    if (this.isBusy) return;
    for (const query of this.waiting) {
      if (!query.mayRun()) continue;
      this.isBusy = true;
      query.resume(() => {
        this.isBusy = false;
        this.resume();
      });
      return;
    }
  }

  /** @returns a function that removes the query from the count, or `undefined` if its call site is over the limit */
  private count(stack: string): (() => void) | undefined {
    const site = this.callSites.get(stack) ?? {
      ticks: 0,
      lastTurn: -1,
      queries: 0,
      hasWarned: false,
    };
    const turn = this.currentTurn();
    if (turn !== site.lastTurn) {
      if (site.ticks === MAX_TICKS_PER_CALL_SITE) {
        if (!site.hasWarned)
          this.logger.warn({ event: 'background-queries-dropped', callers: callersIn(stack) });
        site.hasWarned = true;
        return undefined;
      }
      site.ticks += 1;
      site.lastTurn = turn;
    }
    site.queries += 1;
    this.callSites.set(stack, site);
    return () => {
      site.queries -= 1;
      site.ticks = Math.min(site.ticks, site.queries);
      if (site.queries === 0) this.callSites.delete(stack);
    };
  }

  private currentTurn(): number {
    if (!this.isTurnOpen) {
      this.isTurnOpen = true;
      this.turn += 1;
      setImmediate(() => {
        this.isTurnOpen = false;
      });
    }
    return this.turn;
  }
}

/** The names of the outermost functions, which belong to the application. */
function callersIn(stack: string): string[] {
  return [...stack.matchAll(/^ +at (?:async )?(\S+)/gm)].slice(-4).map(([, name = '']) => name);
}

/** Includes the asynchronous functions that await the caller, but not Node's own frames, which vary between ticks. */
function stackTrace(): string {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = CALL_SITE_FRAMES;
  const { stack = '' } = new Error('A query waits for the database');
  Error.stackTraceLimit = stackTraceLimit;
  return stack.replaceAll(/^.*[ (]node:.*\n?/gm, '').trimEnd();
}
