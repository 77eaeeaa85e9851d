import { expect, it } from 'vitest';
import { nextTurn } from '@microcluster/dqlite/internal/timers';
import { ConcurrencyLimiter } from './concurrency-limiter.js';

it('limits the concurrent calls, and returns the result or the error of each', async () => {
  const limiter = new ConcurrencyLimiter({ concurrency: 2, slowMs: 600_000 });
  const running = { now: 0, most: 0 };
  const call = async (n: number) => {
    running.most = Math.max(running.most, (running.now += 1));
    await nextTurn();
    running.now -= 1;
    if (n === 2) throw new Error('failed');
    return n;
  };

  const results = [1, 2, 3, 4, 5].map((n) => limiter.run(() => call(n)).catch(String));

  expect(await Promise.all(results)).toEqual([1, 'Error: failed', 3, 4, 5]);
  expect(running.most).toBe(2);
});

it('does not wait for a slow call', async () => {
  const limiter = new ConcurrencyLimiter({ concurrency: 1, slowMs: 5 });
  void limiter.run(() => new Promise(() => undefined));
  expect(await limiter.run(async () => 'next')).toBe('next');
});
