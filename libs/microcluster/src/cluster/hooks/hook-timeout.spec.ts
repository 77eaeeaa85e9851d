/** Hooks that end in time, too late, or never. */
import { expect, it } from 'vitest';
import { runHookWithTimeout } from './hook-timeout.js';

const LONG_MS = 60_000;
const never = new Promise<void>(() => undefined);
const { signal } = new AbortController();

it('a hook that ends in time ends as it likes', async () => {
  const timeout = { hook: 'heartbeat', timeoutMs: LONG_MS, signal } as const;
  await expect(runHookWithTimeout(timeout, () => Promise.resolve())).resolves.toBeUndefined();
  const failure = new Error('not today');
  await expect(runHookWithTimeout(timeout, () => Promise.reject(failure))).rejects.toBe(failure);
});

it('a hook that hangs is told at its limit, and named', async () => {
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

it('a hook that ends with its signal has reached its limit as well', async () => {
  const run = runHookWithTimeout(
    { hook: 'heartbeat', timeoutMs: 20, signal },
    (given) =>
      new Promise((_resolve, reject) => {
        given.addEventListener('abort', () => reject(given.reason));
      }),
  );
  await expect(run).rejects.toMatchObject({ code: 'HOOK_TIMEOUT' });
});

it('a hook is not waited for by who has given up', async () => {
  const caller = new AbortController();
  const run = runHookWithTimeout(
    { hook: 'heartbeat', timeoutMs: LONG_MS, signal: caller.signal },
    () => never,
  );
  const reason = new Error('the database is closing');
  caller.abort(reason);
  await expect(run).rejects.toBe(reason);
});
