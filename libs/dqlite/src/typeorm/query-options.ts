/** Options of everything that runs within a function: carried by the asynchronous context, as TypeORM has no place for them. */
import type { SqlCallOptions } from '../engine/engine.js';
import { performance } from '../timers.js';
import { PassingScopes } from './on-demand-async-storage.js';

interface Scope {
  readonly signal: AbortSignal | undefined;
  /** In milliseconds of `performance.now()`. */
  readonly endsAt: number | undefined;
  readonly consistency: SqlCallOptions['consistency'];
  readonly internal: boolean | undefined;
}

const scopes = new PassingScopes<Scope>();
const UNLIMITED: SqlCallOptions = {};

/**
 * Runs `fn`; every statement in it, whatever TypeORM calls it comes through, ends with the signal or at the deadline.
 * Scopes nest: the inner one's limits can only be narrower, and its consistency goes first. A scope ends when the promise
 * that `fn` returns has settled.
 *
 * @param options `deadlineMs` counts from now, for all statements together; `consistency` is for statements outside of
 * a transaction, and for transactions that begin within `fn`
 */
export function withSqlOptions<T>(options: SqlCallOptions, fn: () => T): T {
  const isLimited = options.signal !== undefined || options.deadlineMs !== undefined;
  if (!isLimited && options.consistency === undefined && options.internal === undefined)
    return fn();
  const outer = scopes.get();
  return scopes.run(
    {
      signal: anyOf(outer?.signal, options.signal),
      endsAt: earliest(
        outer?.endsAt,
        options.deadlineMs === undefined ? undefined : performance.now() + options.deadlineMs,
      ),
      consistency: options.consistency ?? outer?.consistency,
      internal: options.internal ?? outer?.internal,
    },
    fn,
  );
}

/** The options of the statement that is about to run. */
export function currentOptions(): SqlCallOptions {
  const scope = scopes.get();
  if (!scope) return UNLIMITED;
  const { signal, endsAt, consistency, internal } = scope;
  return {
    ...(signal && { signal }),
    ...(endsAt !== undefined && { deadlineMs: Math.max(0, endsAt - performance.now()) }),
    ...(consistency && { consistency }),
    ...(internal && { internal }),
  };
}

function anyOf(a: AbortSignal | undefined, b: AbortSignal | undefined): AbortSignal | undefined {
  return a && b ? AbortSignal.any([a, b]) : (a ?? b);
}

function earliest(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined ? b : Math.min(a, b ?? a);
}
