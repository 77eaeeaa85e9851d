import { createHash } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { nextTurn, performance } from '@microcluster/nest/timers';
import { ThrottlerStorageService } from '@nestjs/throttler';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ClusterThrottlerStorage } from './index.js';

const HITS = 'services.throttler-hits';
const LONG_KEY = 'k'.repeat(300);

let now;
beforeEach(() => {
  now = 0;
  vi.spyOn(Date, 'now').mockImplementation(() => now);
  vi.spyOn(performance, 'now').mockImplementation(() => now + 0.1);
});
afterEach(() => void vi.restoreAllMocks());

/** The test controls the clock, so the members use an emitter in place of a cluster's bus. */
function join(network) {
  const bus = {
    on: (topic, listener) => network.on(topic, (data, from) => from !== bus && listener(data)),
    emit: (topic, data) => network.emit(topic, data, bus),
  };
  const metrics = { counter: () => ({ inc() {} }), gauge() {} };
  return new ClusterThrottlerStorage({ maxKeys: 100 }, bus, undefined, metrics);
}

const rule = fc.record({
  key: fc.constantFrom('a', LONG_KEY),
  name: fc.constantFrom('default', 'burst'),
  ttl: fc.constantFrom(-1, 0, 100, 1_000, 1_500.5, 5_000, 60_000, 2 ** 32, Infinity),
  limit: fc.constantFrom(-1, 0, 1, 2, 2.5, 4, Infinity),
  block: fc.constantFrom(-1, 0, 100, 1_000, 9_000, Infinity),
  type: fc.constantFrom(Number, String),
});
const rules = fc.array(rule, { minLength: 1, maxLength: 4 });
const request = fc.tuple(fc.constantFrom(0, 0, 100, 1_000, 3_000), fc.nat(11), fc.nat(2));
const requests = fc.array(request, { maxLength: 40, size: 'max' });

it.each([1, 3])(
  "gives the decisions and headers of Nest's storage on %i members",
  async (length) => {
    await fc.assert(
      fc.property(rules, requests, async (choices, steps) => {
        const [nest, network] = [new ThrottlerStorageService(), new EventEmitter()];
        const members = Array.from({ length }, () => join(network));
        try {
          for (const [pauseMs, choice, member] of steps) {
            now += pauseMs;
            const { key, name, ttl, limit, block, type } = choices[choice % choices.length];
            // Nest's guard converts text, and reads timeToBlockExpire only for a blocked request.
            const expected = await nest.increment(key, ttl, limit, block, name);
            if (!expected.isBlocked) expected.timeToBlockExpire = 0;
            const values = [ttl, limit, block].map(type);
            expect(await members[member % length].increment(key, ...values, name)).toEqual(
              expected,
            );
            await nextTurn();
          }
        } finally {
          nest.onApplicationShutdown();
        }
      }),
      { seed: 1, numRuns: 400 },
    );
  },
);

const sha256 = (text: string) => createHash('sha256').update(text).digest('base64');

it.each([
  ['short', 'a', 'default\na', 'a'],
  ['long', LONG_KEY, sha256(`default\n${LONG_KEY}`), sha256(LONG_KEY)],
])(
  'exchanges the hits of a %s key in the format of the previous release',
  async (_, key, id, sentKey) => {
    const [network, sent] = [new EventEmitter(), []];
    const storage = join(network);
    const hit = () => storage.increment(key, 1_000, 5, 9_000, 'default');
    network.emit(HITS, [[id, 1_000, 9_000, sentKey]]);
    network.on(HITS, (hits) => sent.push(...hits));
    expect(await hit()).toMatchObject({ totalHits: 1, isBlocked: true, timeToBlockExpire: 9 });
    now = 5_000;
    expect(await hit()).toMatchObject({ isBlocked: true });
    now = 9_000;
    expect(await hit()).toMatchObject({ totalHits: 1, isBlocked: false });
    await nextTurn();
    expect(sent).toEqual([[id, 1_000, 0, sentKey]]);
  },
);
