/**
 * Options for all statements within a callback. They follow the asynchronous context, because TypeORM has no parameter
 * for them.
 */
import { anySignal } from '../any-signal.js';
import { checkReadOptions } from '../client/local/read-options.js';
import type { SqlCallOptions } from '../engine/engine.js';
import { performance } from '../timers.js';
import { OnDemandAsyncStorage } from './on-demand-async-storage.js';

interface Scope {
  readonly signal: AbortSignal | undefined;
  /** The deadline, on the clock of `performance.now()`. */
  readonly endsAt: number | undefined;
  readonly consistency: SqlCallOptions['consistency'];
  readonly maxStalenessMs: number | undefined;
  readonly priority: boolean | undefined;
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
 * @param options `deadlineMs` counts from now, for all statements together. `consistency` and `maxStalenessMs` apply
 * to statements outside a transaction, and to transactions that begin within `fn`.
 * @throws DqliteError `MISUSE` if one of those two is invalid
 */
export function withSqlOptions<T>(options: SqlCallOptions, fn: () => T): T {
  const {
    signal,
    deadlineMs,
    consistency,
    maxStalenessMs,
    priority,
    internal,
    sharedCommit,
    resolveOutcome,
  } = options;
  if (
    (signal ??
      deadlineMs ??
      consistency ??
      maxStalenessMs ??
      priority ??
      internal ??
      sharedCommit ??
      resolveOutcome) === undefined
  )
    return fn();
  checkReadOptions(options);
  const outer = scopes.get();
  return scopes.run(
    {
      signal: anyOf(outer?.signal, signal),
      endsAt: earliest(
        outer?.endsAt,
        deadlineMs === undefined ? undefined : performance.now() + deadlineMs,
      ),
      consistency: consistency ?? outer?.consistency,
      maxStalenessMs: maxStalenessMs ?? outer?.maxStalenessMs,
      priority: priority ?? outer?.priority,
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
  const { signal, endsAt, consistency, maxStalenessMs } = scope;
  const { priority, internal, sharedCommit, resolveOutcome } = scope;
  return {
    ...(signal && { signal }),
    ...(endsAt !== undefined && { deadlineMs: Math.max(0, endsAt - performance.now()) }),
    ...(consistency && { consistency }),
    ...(maxStalenessMs !== undefined && { maxStalenessMs }),
    ...(priority && { priority }),
    ...(internal && { internal }),
    ...(sharedCommit !== undefined && { sharedCommit }),
    ...(resolveOutcome && { resolveOutcome }),
  };
}

/** The members of `options` that choose where a read is answered. */
export function consistencyOf(options: object): SqlCallOptions {
  const { consistency, maxStalenessMs }: SqlCallOptions = options;
  return {
    ...(consistency && { consistency }),
    ...(maxStalenessMs !== undefined && { maxStalenessMs }),
  };
}

function anyOf(a: AbortSignal | undefined, b: AbortSignal | undefined): AbortSignal | undefined {
  return a && b ? anySignal(a, b) : (a ?? b);
}

function earliest(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined ? b : Math.min(a, b ?? a);
}
