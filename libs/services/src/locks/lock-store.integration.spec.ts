/** The rules of Nest's `LockStore` that depend on the engine or on several members. */
import { expect, it } from 'vitest';
import { startCluster } from '../services.fixture.js';
import { ClusterLocksModule, ClusterLockStore, Locks } from './index.js';

const MONTH_MS = 30 * 86_400_000;

async function start() {
  const { members } = await startCluster({ imports: [ClusterLocksModule.forRoot()] });
  return {
    stores: members.map((member) => member.get(ClusterLockStore)),
    locks: members[0].get(Locks),
  };
}

it('keeps any strings apart as keys and owners, with a TTL of 30 days', async () => {
  const {
    stores: [first, second],
    locks,
  } = await start();
  const similar = ['', 'a', 'A', 'a ', 'a\t', 'a\0', 'a\t0;', 'a\0b', '\uFEFFa', '__proto__'];
  const keys = [...similar, 'ñ', 'n\u0303', '\uD800', '\uD801', '\uFFFD', '😀'.repeat(550)];
  for (const key of keys)
    expect(await first.acquire(key, key, MONTH_MS)).toMatchObject({ acquired: true });
  expect((await locks.list()).map(({ name }) => name).toSorted()).toEqual(keys.toSorted());
  for (const key of keys) {
    expect(await second.acquire(key, key, MONTH_MS)).toEqual({ acquired: false });
    expect(await second.release(key, `${key}\0`)).toBe(false);
    expect(await second.renew(key, key, MONTH_MS)).toBe(true);
  }
  await locks.break('a\t');
  for (const key of keys) expect(await second.release(key, key)).toBe(key !== 'a\t');
  await expect(first.acquire('a'.repeat(4_097), 'one', 1)).rejects.toThrow('at most 4096');
});

it('gives a free, released or expired key to one of many callers, with a greater token', async () => {
  const { stores, locks } = await start();
  let token = 0;
  async function race() {
    const results = await Promise.all(
      Array.from({ length: 16 }, (_, at) => stores[at % 3].acquire('a', `${at}`, MONTH_MS)),
    );
    const winners = results.filter(({ acquired }) => acquired);
    expect(winners.map(({ fencingToken }) => fencingToken > token)).toEqual([true]);
    token = winners[0].fencingToken;
    return `${results.indexOf(winners[0])}`;
  }
  expect(await stores[0].release('a', await race())).toBe(true);
  const owner = await race();
  expect(await stores[1].renew('a', owner, 1)).toBe(true);
  await expect.poll(() => locks.list()).toEqual([]);
  expect(await stores[1].renew('a', owner, MONTH_MS)).toBe(false);
  expect(await stores[2].release('a', owner)).toBe(false);
  await race();
});
