import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { RETENTION_MS } from './credential-store.js';
import { openMember } from './credentials.fixture.js';

const live = { id: 'live', expires_at: Date.now() + 3_600_000 };

describe('a round', () => {
  it('writes nothing if the database is up to date', async () => {
    const { sync, table, store, database } = await openMember();
    await table.updateRevocations([live], 0);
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

  it('prunes a revocation an hour after its session has expired', async () => {
    const { sync, table, store } = await openMember();
    const recent = { id: 'recent', expires_at: Date.now() - 1 };
    const old = { id: 'old', expires_at: Date.now() - RETENTION_MS - 1 };
    await table.updateRevocations([recent, old], 0);
    await sync.reconcile();
    expect(await table.revocations()).toEqual([recent]);
    expect([...store.revocations.keys()]).toEqual(['recent']);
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
    const { store, life, directory } = await openMember();
    await store.update([live]);
    life.transition({ type: 'reset' });
    life.transition({ type: 'wiped' });
    await vi.waitFor(async () => expect(await readdir(directory)).toEqual([]), 10_000);
    expect(store.revocations.size).toBe(0);
  });

  it('does not exist without a management server', async () => {
    const { sync, directory } = await openMember({ isEnabled: false });
    expect(await sync.revoke(live)).toBe(true);
    expect(await readdir(directory)).toEqual([]);
  });
});
