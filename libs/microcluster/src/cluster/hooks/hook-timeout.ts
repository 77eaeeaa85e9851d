/** Bounds the wait for an application's hook, which may hang and ignore its signal. */
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { HookName } from './lifecycle-hooks.js';

/** The timeout of a caller that states none, in milliseconds. It is the default of a join and a removal. */
const ASSUMED_TIMEOUT_MS = 300_000;
/** The time for the steps after a hook on a busy cluster, in milliseconds. It does not shrink with the caller's timeout. */
const LAST_STEPS_MS = 3_000;

/** When a caller gives up, in milliseconds of a monotonic clock. `undefined` if it has not said, `Infinity` if never. */
export type CallerDeadline = number | undefined;

/** How long a hook may take, if its operation continues without it. */
export interface HookLimit {
  /** In milliseconds from the start of the hook. */
  readonly timeoutMs: number;
  /** Aborts when the operation's caller leaves. The timeout does not end a hook that the caller still waits for. */
  readonly caller?: AbortSignal | undefined;
}

export interface HookTimeout extends HookLimit {
  /** The name of the hook, for the error message. */
  readonly hook: HookName;
  /** Aborts the operation that runs the hook. */
  readonly signal?: AbortSignal;
}

/** Starts the timeout. The signal aborts once it has passed and no caller is waiting. */
export function hookSignal({ timeoutMs, caller }: HookLimit): AbortSignal {
  const timeout = timeLimit(timeoutMs);
  if (caller === undefined) return timeout;
  const both = new AbortController();
  addAbortHandler(timeout, () => {
    const abort = (): void => both.abort(timeout.reason);
    if (caller.aborted) abort();
    addAbortHandler(caller, abort);
  });
  return both.signal;
}

/**
 * Runs a hook until it finishes, its limit is reached, or `signal` aborts. A hook that keeps running after that is
 * abandoned, and its outcome is ignored.
 *
 * @param run receives a signal that also aborts at the limit
 * @throws MicroclusterError `HOOK_TIMEOUT` if the limit is reached first
 * @throws the reason of `signal`, or the hook's error
 */
export async function runHookWithTimeout(
  { hook, signal, ...limit }: HookTimeout,
  run: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const bounded = anySignal(hookSignal(limit), signal);
  if (await untilAbort(run(bounded), bounded)) return;
  signal?.throwIfAborted();
  throw hookTimeoutError(hook, limit);
}

/** How long a hook may take, so that the rest of its operation still ends before `deadline`. In milliseconds. */
export function timeBefore(deadline: number, reserveMs: number): number {
  const leftMs = deadline - performance.now();
  const shareMs = Math.max(leftMs * 0.5, Math.min(leftMs * 0.75, leftMs - LAST_STEPS_MS));
  return Math.round(Math.max(0, Math.min(reserveMs, shareMs), leftMs - reserveMs));
}

/**
 * Runs a hook that only learns of a change, and so must not hold up its operation. Waits for half of the caller's
 * remaining time, or for `timeouts.request` if the caller has not stated it. The hook then keeps running in the background,
 * until the caller's timeout.
 *
 * @returns `undefined` if the hook has not finished
 * @throws the reason of `signal`, or the error of a hook that fails during the wait
 */
export async function runNotificationHook<T>(
  { args, logger }: { args: Pick<ParsedDaemonArgs, 'timeouts'>; logger: EventLogger },
  operation: Omit<HookTimeout, 'timeoutMs'> & { readonly deadline?: CallerDeadline },
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T | undefined> {
  const { hook, signal, caller, deadline } = operation;
  const timeoutMs = args.timeouts.request;
  const leftMs = deadline === undefined ? ASSUMED_TIMEOUT_MS : timeBefore(deadline, 0);
  const waiting = anySignal(caller, leftMs === Infinity ? undefined : timeLimit(leftMs));
  const bounded = anySignal(signal, hookSignal({ timeoutMs, caller: waiting }));
  const statedMs = leftMs === Infinity ? ASSUMED_TIMEOUT_MS : leftMs;
  const waitMs = deadline === undefined ? timeoutMs : Math.round(statedMs / 2);
  const result = run(bounded);
  if (await untilAbort(result, anySignal(bounded, timeLimit(waitMs)))) return result;
  signal?.throwIfAborted();
  logger.warn({ event: 'hook-still-running', hook, waitMs });
  result.catch((error: unknown) => logger.warn({ event: 'background-hook-failed', hook, error }));
  return undefined;
}

export function hookTimeoutError(hook: HookName, { timeoutMs }: HookLimit): MicroclusterError {
  return new MicroclusterError('HOOK_TIMEOUT', { hook, limitMs: timeoutMs });
}
