import { expect, it } from 'vitest';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { untilRetry } from './startup-retry.js';

const sql = { run: () => Promise.reject(new Error('There is no leader')) };
const error = new MicroclusterError('MEMORY_FULL', { database: 1, needed: 3, reachable: 2 });

it('retries after its delay if it cannot tell whether the shortage has ended', async () => {
  const { signal } = new AbortController();

  await expect(
    untilRetry(sql, error, signal, { intervalMs: 1, retryMs: 20 }),
  ).resolves.toBeUndefined();
});

it('does not retry when the daemon stops', async () => {
  const daemon = new AbortController();
  const retry = untilRetry(sql, error, daemon.signal, { intervalMs: 1 });

  daemon.abort(new Error('The daemon stops'));

  await expect(retry).rejects.toThrow('The daemon stops');
});
