/**
 * Options for all statements within a callback. They follow the asynchronous context, because TypeORM has no parameter
 * for them.
 */
import { anySignal } from '../any-signal.js';
import { checkReadOptions } from '../client/local/read-options.js';
import type { SqlCallOptions } from '../engine/engine.js';
import { performance } from '../timers.js';
import { AsyncScopes } from './async-scopes.js';

/** The options for which an inner scope takes precedence. */
const SETTINGS = [
  'consistency',
  'maxStalenessMs',
  'priority',
  'internal',
  'sharedCommit',
  'resolveOutcome',
] as const;

interface Scope {
  readonly signal: AbortSignal | undefined;
  /** The deadline, on the clock of `performance.now()`. */
  readonly endsAt: number | undefined;
  /** Those of {@link SETTINGS} that this scope or an outer one has set. */
  readonly settings: SqlCallOptions;
}

const scopes = new AsyncScopes<Scope>();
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
  const { signal, deadlineMs } = options;
  const given = SETTINGS.filter((name) => (options[name] ?? undefined) !== undefined);
  if ((signal ?? deadlineMs) === undefined && given.length === 0) return fn();
  checkReadOptions(options);
  const outer = scopes.get();
  const endsAt = deadlineMs === undefined ? undefined : performance.now() + deadlineMs;
  const own = Object.fromEntries(given.map((name) => [name, options[name]]));
  const scope: Scope = {
    signal: outer?.signal && signal ? anySignal(outer.signal, signal) : (outer?.signal ?? signal),
    endsAt: endsAt === undefined ? outer?.endsAt : Math.min(endsAt, outer?.endsAt ?? Infinity),
    settings: { ...outer?.settings, ...own },
  };
  return scopes.run(scope, fn);
}

/** The options of the statement that is about to run. */
export function currentOptions(): SqlCallOptions {
  const scope = scopes.get();
  if (!scope) return UNLIMITED;
  const { signal, endsAt, settings } = scope;
  return {
    ...(signal && { signal }),
    ...(endsAt !== undefined && { deadlineMs: Math.max(0, endsAt - performance.now()) }),
    ...settings,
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
