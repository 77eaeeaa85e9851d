import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openMember } from './credentials.fixture.js';

const HOUR_MS = 3_600_000;
const live = { id: 'live', expires_at: Date.now() + HOUR_MS };

describe('a round', () => {
  it('writes nothing if the database is up to date', async () => {
    const { sync, table, store, database } = await openMember();
    await table.updateRevocations([live], []);
    await sync.reconcile();
    expect([[...store.revocations.keys()], database.writes]).toEqual([['live'], 0]);
  });

  it('passes a revocation to the peers without a quorum, and stores it later', async () => {
    const { sync, table, peers, database, reopen } = await openMember();
    database.isAvailable = false;
    expect(await sync.revoke(live)).toBe(false);
    expect((await reopen()).revocations.has('live')).toBe(true);
    await sync.reconcile();
    expect(peers.spread).toHaveBeenCalledWith([live], expect.anything());
    database.isAvailable = true;
    await sync.reconcile();
    expect(await table.revocations()).toEqual([live]);
  });

  it('prunes a revocation an hour after its session has expired, but not after a step of the clock', async () => {
    vi.useFakeTimers({ toFake: ['Date', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const { sync, table, store } = await openMember();
    const start = Date.now();
    const [early, late] = [1, 2].map((hours) => ({
      id: `${hours}`,
      expires_at: start + hours * HOUR_MS,
    }));
    await table.updateRevocations([early, late], []);
    for (const time of [start + 9_000 * HOUR_MS, start]) {
      vi.setSystemTime(time);
      await sync.reconcile();
    }
    expect(await table.revocations()).toEqual([early, late]);
    vi.advanceTimersByTime(2.5 * HOUR_MS);
    await sync.reconcile();
    expect(await table.revocations()).toEqual([late]);
    expect([...store.revocations.keys()]).toEqual([late.id]);
  });
});

describe('a change on another member', () => {
  it('arrives with its notification', async () => {
    const { sync, table, store } = await openMember();
    await sync.receive([live]);
    await table.updateRevocations([{ ...live, id: 'stored' }], []);
    await sync.receive([]);
    expect([...store.revocations.keys()]).toEqual(['live', 'stored']);
  });

  it('applies to a session whose request has read it just before the quorum was lost', async () => {
    const { sync, table, store, database } = await openMember();
    await table.updateRevocations([live], []);
    const { revocationsById } = table;
    table.revocationsById = (ids) =>
      revocationsById.call(table, ids).finally(() => (database.isAvailable = false));
    expect(await sync.refreshSession({ id: live.id })).toBe(false);
    expect(store.revocations.has(live.id)).toBe(true);
  });

  it('arrives with a later round if its notification is lost', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const { sync, table, store } = await openMember();
    expect(sync.isCurrent).toBe(false);
    sync.onModuleInit();
    await table.updateRevocations([live], []);
    vi.advanceTimersByTime(5_000);
    vi.useRealTimers();
    await expect.poll(() => store.revocations.has('live')).toBe(true);
  });
});

describe('the state file', () => {
  it('is not needed for a revocation, and its failure is logged once', async () => {
    const { sync, store, directory, logger } = await openMember();
    await rm(directory, { recursive: true });
    expect(await sync.revoke(live)).toBe(true);
    await sync.reconcile();
    expect(store.revocations.has('live')).toBe(true);
    expect(logger.warn).toHaveBeenCalledOnce();
  });

  it('is treated as missing if it is corrupt', async () => {
    const { directory, reopen } = await openMember();
    await writeFile(join(directory, 'management-credentials.json'), '{"sessions":');
    expect((await reopen()).sessions.size).toBe(0);
  });

  it('does not outlast a reset, even if it was being written', async () => {
    const { store, lifecycle, directory } = await openMember();
    await store.update([live]);
    lifecycle.transition({ type: 'reset' });
    lifecycle.transition({ type: 'wiped' });
    await vi.waitFor(async () => expect(await readdir(directory)).toEqual([]), 10_000);
    expect(store.revocations.size).toBe(0);
  });

  it('does not exist without a management server', async () => {
    const { sync, directory } = await openMember({ isEnabled: false });
    expect(await sync.revoke(live)).toBe(true);
    expect(await readdir(directory)).toEqual([]);
  });
});
