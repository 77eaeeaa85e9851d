import { createRequire } from 'node:module';
import { ClusterBus } from '@microcluster/nest';
import { Test } from '@microcluster/testing';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { createCache } from 'cache-manager';
import * as fc from 'fast-check';
import { Keyv } from 'keyv';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { appModule, deferred } from '../services.fixture.js';
import { ClusterCacheModule, ClusterCacheStore } from './index.js';

let app, store, cache;

beforeAll(async () => {
  const imports = [
    ClusterCacheModule.forRoot({ defaultTtlMs: 600_000 }),
    CacheModule.registerAsync({
      inject: [ClusterCacheStore],
      useFactory: (injected) => ({ stores: [injected] }),
    }),
  ];
  const module = await Test.createTestingModule(
    { imports: [appModule({ imports })] },
    { bootstrap: true },
  ).compile();
  app = await module.createNestApplication().init();
  store = app.get(ClusterCacheStore);
  cache = app.get(CACHE_MANAGER);
});
beforeEach(() => store.clear());
afterAll(() => app.close());

async function entriesOf(keyv) {
  const entries = new Map();
  for await (const [key, value] of keyv.iterator()) entries.set(key, value);
  return entries;
}

/** Delivers an invalidation as if another member had sent it. */
async function receive(change) {
  const bus = app.get(ClusterBus);
  const delivered = deferred();
  onTestFinished(bus.on('services.cache-changed', () => delivered.resolve()));
  bus.emit('services.cache-changed', change);
  await delivered;
}

describe("compared with cache-manager's default store", () => {
  it('returns the value that was stored, whatever its type', async () => {
    const cyclic = { list: [] };
    cyclic.list.push(cyclic);
    const values = [
      [new Date(), new Map([[1, 2]]), new Uint8Array(2), new URL('http://a'), new Error('a')],
      [cyclic, 1n, Number.NaN, () => 1, new Blob(['a']), new Proxy({}, {}), { a: Symbol('a') }],
    ].flat();
    for (const subject of [createCache(), cache]) {
      for (const value of values) {
        await subject.set('key', value);
        expect(await subject.get('key')).toBe(value);
      }
    }
  });

  it('gives the same results for any sequence of calls', async () => {
    const key = fc.constantFrom('a', 'a:b', ':', '', '__proto__', '\uD800');
    const ttl = fc.constantFrom(undefined, null, 0, -1e6, 1e6, '1000000', '5m', NaN, Infinity);
    const value = fc.anything({
      maxDepth: 2,
      withBigInt: true,
      withBoxedValues: true,
      withDate: true,
      withMap: true,
      withNullPrototype: true,
      withSet: true,
      withTypedArray: true,
    });
    const call = fc.oneof(
      fc.tuple(fc.constant('set'), key, value, ttl),
      fc.tuple(
        fc.constant('wrap'),
        key,
        value.map((result) => () => result),
        ttl,
      ),
      fc.tuple(fc.constant('mset'), fc.array(fc.record({ key, value, ttl }))),
      fc.tuple(fc.constantFrom('get', 'del', 'clear'), key),
      fc.tuple(fc.constantFrom('mget', 'mdel'), fc.array(key)),
    );
    await fc.assert(
      fc.property(fc.array(call), async (calls) => {
        const original = createCache();
        await cache.clear();
        for (const [method, ...args] of calls)
          expect(await cache[method](...args)).toEqual(await original[method](...args));
        expect(await entriesOf(cache.stores[0])).toEqual(await entriesOf(original.stores[0]));
      }),
    );
  });
});

it('expires an entry whose TTL is text', async () => {
  await cache.set('long', 1, '600000');
  await cache.set('short', 1, '5');
  await expect.poll(() => cache.mget(['long', 'short'])).toEqual([1, undefined]);
});

it.each([
  ['an ES module', Keyv],
  ['CommonJS', createRequire(import.meta.url)('keyv').Keyv],
])('keeps namespaces apart with Keyv as %s', async (_, Type) => {
  const users = new Type({ store, namespace: 'users' });
  const archive = new Type(users.store, { namespace: 'users:archive' });
  const renamed = Object.assign(new Type(), { store, namespace: 'renamed' });
  const all = [cache, users, archive, renamed];
  const date = new Date();
  for (const cleared of all) {
    for (const each of all) await each.set('key', date);
    expect(await entriesOf(users)).toEqual(new Map([['key', date]]));
    await cleared.clear();
    for (const each of all) expect(await each.get('key')).toBe(each === cleared ? undefined : date);
  }
});

it('keeps a custom serializer, and leaves a Keyv on another store unchanged', async () => {
  const custom = new Keyv({ store, serialize: JSON.stringify, deserialize: JSON.parse });
  for (const keyv of [custom, new Keyv()]) {
    await keyv.set('key', new Date(0));
    expect(await entriesOf(keyv)).toEqual(new Map([['key', '1970-01-01T00:00:00.000Z']]));
  }
});

it('applies the invalidations of another member', async () => {
  const users = new Keyv({ store, namespace: 'users' });
  const cases = [
    [{}, [false, false]],
    [{ key: 'key' }, [false, true]],
    [{ key: 'users:key', digest: 'other', ttlMs: 30_000 }, [true, false]],
    [{ namespace: 'users' }, [true, false]],
    [{ namespace: '' }, [false, true]],
  ];
  for (const [change, kept] of cases) {
    await cache.set('key', () => 'has no digest');
    await users.set('key', 1);
    await receive(change);
    expect([await cache.stores[0].has('key'), await users.has('key')]).toEqual(kept);
  }
});
