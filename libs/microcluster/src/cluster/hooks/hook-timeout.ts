/** Bounds the wait for an application's hook, which may hang and ignore its signal. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { HookName } from './lifecycle-hooks.js';

/** How long a hook may take. */
export interface HookTimeout {
  /** The name of the hook, for the error message. */
  readonly hook: HookName;
  /** The timeout, in milliseconds. */
  readonly timeoutMs: number;
  /** Aborts the operation that runs the hook. */
  readonly signal?: AbortSignal;
}

/**
 * Runs a hook until it finishes, the timeout expires, or `signal` aborts. A hook that keeps running after that is
 * abandoned, and its outcome is ignored.
 *
 * @param run receives a signal that also aborts at the timeout
 * @throws MicroclusterError `HOOK_TIMEOUT` if the timeout expires first
 * @throws the reason of `signal`, or the hook's error
 */
export async function runHookWithTimeout(
  { hook, timeoutMs, signal }: HookTimeout,
  run: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const bounded = anySignal(timeLimit(timeoutMs), signal);
  if (await untilAbort(run(bounded), bounded)) return;
  signal?.throwIfAborted();
  throw new MicroclusterError(
    'HOOK_TIMEOUT',
    { hook, limitMs: timeoutMs },
    { cause: bounded.reason },
  );
}
