import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decideExpiry } from './decide-expiry.js';

const row = (renewals, ttlMs = 1_000) => ({
  token: 1,
  key: 'a',
  member: 'n1',
  ttlMs,
  renewals,
  acquiredAt: 0,
});

it('expires a lease after a whole TTL without a renewal, however long the reads failed in between', () => {
  const first = decideExpiry(new Map(), [row(3)], 50_000);
  expect(first).toMatchObject({ expired: [], nextReadMs: 250 });
  expect(decideExpiry(first.observations, [row(3)], 50_900)).toMatchObject({
    expired: [],
    nextReadMs: 100,
  });
  expect(decideExpiry(first.observations, [row(3)], 51_000).expired).toEqual([row(3)]);
  expect(decideExpiry(first.observations, [row(4)], 90_000).expired).toEqual([]);
  expect(decideExpiry(first.observations, [], 90_000)).toEqual({
    observations: new Map(),
    expired: [],
    nextReadMs: Infinity,
  });
});

it('never expires a renewal before its holder has given up, even after stale reads', async () => {
  const step = fc.record({ elapsedMs: fc.nat(900), renews: fc.boolean(), staleness: fc.nat(2) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const sentAt = [0];
      let [now, observations] = [0, new Map()];
      for (const { elapsedMs, renews, staleness } of steps) {
        if (renews) sentAt.push(now);
        now += elapsedMs;
        const seen = Math.max(0, sentAt.length - 1 - staleness);
        const result = decideExpiry(observations, [row(seen)], now);
        ({ observations } = result);
        expect(result.expired.length === 0 || now >= sentAt[seen] + 1_000).toBe(true);
      }
    }),
  );
});
