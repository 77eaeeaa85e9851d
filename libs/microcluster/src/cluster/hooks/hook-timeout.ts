/** Bounds the wait for an application's hook, which may hang and ignore its signal. */
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { HookName } from './lifecycle-hooks.js';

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

export function hookTimeoutError(hook: HookName, { timeoutMs }: HookLimit): MicroclusterError {
  return new MicroclusterError('HOOK_TIMEOUT', { hook, limitMs: timeoutMs });
}
