/**
 * Options for all statements within a callback. They follow the asynchronous context, because TypeORM has no parameter
 * for them.
 */
import type { SqlCallOptions } from '../engine/engine.js';
import { performance } from '../timers.js';
import { OnDemandAsyncStorage } from './on-demand-async-storage.js';

interface Scope {
  readonly signal: AbortSignal | undefined;
  /** The deadline, on the clock of `performance.now()`. */
  readonly endsAt: number | undefined;
  readonly consistency: SqlCallOptions['consistency'];
  readonly internal: boolean | undefined;
  readonly sharedCommit: boolean | undefined;
  readonly resolveOutcome: boolean | undefined;
}

const scopes = new OnDemandAsyncStorage<Scope>();
const UNLIMITED: SqlCallOptions = {};

/**
 * Runs `fn`, and applies the signal and the deadline to every statement that it issues through TypeORM.
 *
 * Scopes can nest. An inner scope can only shorten the deadline or add a signal, and its other options take precedence.
 * A scope ends when the promise that `fn` returns settles.
 *
 * @param options `deadlineMs` counts from now, for all statements together. `consistency` applies to statements outside
 * a transaction, and to transactions that begin within `fn`.
 */
export function withSqlOptions<T>(options: SqlCallOptions, fn: () => T): T {
  const { signal, deadlineMs, consistency, internal, sharedCommit, resolveOutcome } = options;
  if (
    (signal ?? deadlineMs ?? consistency ?? internal ?? sharedCommit ?? resolveOutcome) ===
    undefined
  )
    return fn();
  const outer = scopes.get();
  return scopes.run(
    {
      signal: anyOf(outer?.signal, signal),
      endsAt: earliest(
        outer?.endsAt,
        deadlineMs === undefined ? undefined : performance.now() + deadlineMs,
      ),
      consistency: consistency ?? outer?.consistency,
      internal: internal ?? outer?.internal,
      sharedCommit: sharedCommit ?? outer?.sharedCommit,
      resolveOutcome: resolveOutcome ?? outer?.resolveOutcome,
    },
    fn,
  );
}

/** The options of the statement that is about to run. */
export function currentOptions(): SqlCallOptions {
  const scope = scopes.get();
  if (!scope) return UNLIMITED;
  const { signal, endsAt, consistency, internal, sharedCommit, resolveOutcome } = scope;
  return {
    ...(signal && { signal }),
    ...(endsAt !== undefined && { deadlineMs: Math.max(0, endsAt - performance.now()) }),
    ...(consistency && { consistency }),
    ...(internal && { internal }),
    ...(sharedCommit !== undefined && { sharedCommit }),
    ...(resolveOutcome && { resolveOutcome }),
  };
}

function anyOf(a: AbortSignal | undefined, b: AbortSignal | undefined): AbortSignal | undefined {
  return a && b ? AbortSignal.any([a, b]) : (a ?? b);
}

function earliest(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined ? b : Math.min(a, b ?? a);
}
