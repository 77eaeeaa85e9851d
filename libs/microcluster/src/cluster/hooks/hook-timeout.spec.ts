/** Hooks that finish in time, too late, or never. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { expect, it } from 'vitest';
import { runHookWithTimeout, timeBefore } from './hook-timeout.js';

const LONG_MS = 60_000;
const never = new Promise<void>(() => undefined);
const { signal } = new AbortController();

it('passes on the outcome of a hook that finishes in time', async () => {
  const timeout = { hook: 'heartbeat', timeoutMs: LONG_MS, signal } as const;
  await expect(runHookWithTimeout(timeout, () => Promise.resolve())).resolves.toBeUndefined();
  const failure = new Error('not today');
  await expect(runHookWithTimeout(timeout, () => Promise.reject(failure))).rejects.toBe(failure);
});

it('aborts a hanging hook at its timeout, and names it in the error', async () => {
  let hookSignal: AbortSignal | undefined;
  const run = runHookWithTimeout({ hook: 'postRemove', timeoutMs: 20, signal }, (given) => {
    hookSignal = given;
    return never;
  });
  await expect(run).rejects.toMatchObject({
    code: 'HOOK_TIMEOUT',
    status: 503,
    message: 'The hook "postRemove" did not finish within 20 ms and was abandoned',
  });
  expect(hookSignal?.aborted).toBe(true);
});

it('reports a timeout for a hook that rejects when its signal aborts', async () => {
  const run = runHookWithTimeout(
    { hook: 'heartbeat', timeoutMs: 20, signal },
    (given) =>
      new Promise((_resolve, reject) => {
        given.addEventListener('abort', () => reject(given.reason));
      }),
  );
  await expect(run).rejects.toMatchObject({ code: 'HOOK_TIMEOUT' });
});

it('stops waiting for a hook when the caller aborts', async () => {
  const caller = new AbortController();
  const run = runHookWithTimeout(
    { hook: 'heartbeat', timeoutMs: LONG_MS, signal: caller.signal },
    () => never,
  );
  const reason = new Error('the database is closing');
  caller.abort(reason);
  await expect(run).rejects.toBe(reason);
});

it.each([
  [4, 2],
  [10, 7],
  [20, 15],
  [50, 30],
  [600, 570],
])('gives a hook of an operation with %i s left %i s', (left, expected) => {
  expect(timeBefore(performance.now() + left * 1_000, 30_000) / 1_000).toBeCloseTo(expected, 0);
});
