import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { collectGarbage } from './garbage.fixture.js';
import { timeLimit } from './time-limit.js';

describe('a time limit', () => {
  it.each([2 ** 31, Infinity])('of %d ms does not expire immediately', async (ms) => {
    const limit = timeLimit(ms);
    await once(timeLimit(20), 'abort');
    expect(limit.aborted).toBe(false);
  });

  it('fires even if only a combined signal refers to it during garbage collection', async () => {
    const other = new AbortController();
    const combine = () => AbortSignal.any([other.signal, timeLimit(200)]);
    const collecting = setInterval(collectGarbage, 20);
    try {
      const reason: unknown = await new Promise((resolve) => {
        const signal = combine();
        signal.addEventListener('abort', () => resolve(signal.reason), { once: true });
      });
      expect(reason).toMatchObject({ name: 'TimeoutError' });
    } finally {
      clearInterval(collecting);
    }
  });
});
