/** All statements run on a real database. The spies only delay, lose or outdate their responses. */
import { DqliteError } from '@microcluster/dqlite';
import { Test } from '@microcluster/testing';
import { ConsoleLogger, Injectable } from '@nestjs/common';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { appModule, startCluster, startMember } from '../services.fixture.js';
import { LeaseExpiry } from './lease-expiry.js';
import { LeaseNotices } from './lease-notices.js';
import { LeaseTable } from './lease-table.js';
import { Lease } from './lease.js';
import { LeasesModule } from './leases.module.js';
import { Leases } from './leases.js';

const TTL_MS = 3_600_000;
const OF_OTHER_MEMBER = { key: 'other', owner: 'o', member: 'n2', process: 'p', ttlMs: TTL_MS };
const LEASE_LOST = { code: 'LEASE_LOST' };

async function start() {
  const member = await startMember({ imports: [LeasesModule] });
  const table = member.get(LeaseTable);
  return Object.assign(member, {
    table,
    leases: member.get(Leases),
    renewals: async () =>
      Object.fromEntries((await table.all()).map((it) => [it.key, it.renewals])),
  });
}

/** Makes the next call fail after its commit, as a failover does. */
function loseResponse(target, method) {
  const original = target[method].bind(target);
  vi.spyOn(target, method).mockImplementationOnce(async (...args) => {
    await original(...args);
    throw new DqliteError('OUTCOME_UNKNOWN', { address: 'n1', reason: 'failover' });
  });
}

/** @returns the time at which each call began */
function recordCalls(target, method) {
  const [original, times] = [target[method].bind(target), []];
  target[method] = (...args) => (times.push(performance.now()), original(...args));
  return times;
}

/** The time from which the holder counts the TTL. */
const confirmedAt = ({ renewAt, ttlMs }) => renewAt - ttlMs / 3;

async function elapse(ms) {
  const until = performance.now() + ms;
  await expect.poll(() => performance.now(), { interval: 10 }).toBeGreaterThan(until);
}

describe('a holder', () => {
  it('gives up a TTL after it sent the last renewal, even if its timer is late', async () => {
    const sentAt = performance.now() - TTL_MS;
    expect(new Lease('frozen', 1, TTL_MS, sentAt).isHeld).toBe(false);
    const { signal } = new Lease('running', 2, TTL_MS, sentAt);
    await expect.poll(() => signal.reason).toMatchObject(LEASE_LOST);
  });

  it('loses only the lease that a renewal finds missing, and renews only its own', async () => {
    const { leases, table, renewals } = await start();
    await table.insert(OF_OTHER_MEMBER);
    const lost = await leases.tryAcquire('lost', TTL_MS);
    const kept = await leases.tryAcquire('kept', TTL_MS);
    await table.remove(lost.token);
    const sent = recordCalls(table, 'renew');
    const began = performance.now();
    kept.confirm(began - TTL_MS / 2);
    // An acquisition wakes the loop that renews.
    await leases.tryAcquire('new', TTL_MS);
    await expect.poll(() => confirmedAt(kept)).toBeGreaterThan(began);

    expect(confirmedAt(kept)).toBeLessThanOrEqual(sent.at(-1));
    expect([lost.isHeld, kept.isHeld]).toEqual([false, true]);
    expect(await renewals()).toMatchObject({ kept: sent.length, other: 0 });
  });

  it('gives up a lease from a lifecycle hook when the startup fails', async () => {
    const logError = vi.spyOn(ConsoleLogger.prototype, 'error').mockReturnValue();
    onTestFinished(() => logError.mockRestore());
    let lease;
    @Injectable()
    class Seeder {
      constructor(private readonly leases: Leases) {}

      async onModuleInit() {
        lease = await this.leases.tryAcquire('a', TTL_MS);
        throw new Error('no seed');
      }
    }
    const imports = [appModule({ imports: [LeasesModule], providers: [Seeder] })];
    const module = await Test.createTestingModule({ imports }, { bootstrap: true }).compile();
    const app = module.createNestApplication();
    await expect(app.init()).rejects.toThrow('no seed');
    await app.close();
    expect(lease.isHeld).toBe(false);
  });

  it('loses only the lease that a notice names', async () => {
    const { leases, get } = await start();
    const lost = await leases.tryAcquire('lost', TTL_MS);
    const kept = await leases.tryAcquire('kept', TTL_MS);
    get(LeaseNotices).announce({ token: lost.token, reason: 'expired' });
    await expect.poll(() => [lost.isHeld, kept.isHeld]).toEqual([false, true]);
  });
});

describe('an acquisition', () => {
  it('finds its own lease after a lost response, and counts the TTL from the first request', async () => {
    const { leases, table } = await start();
    loseResponse(table, 'insert');
    const sent = recordCalls(table, 'insert');
    const lease = await leases.tryAcquire('a', TTL_MS);
    expect(await table.all()).toMatchObject([{ token: lease.token }]);
    expect(confirmedAt(lease)).toBeLessThanOrEqual(sent[0]);
  });

  it("does not take another holder's lease for its own after a lost response", async () => {
    const { leases, table } = await start();
    await table.insert(OF_OTHER_MEMBER);
    loseResponse(table, 'insert');
    expect(await leases.tryAcquire('other', TTL_MS)).toBeUndefined();
  });

  it('does not repeat the writes of a transaction whose response was lost', async () => {
    const { leases, table, get, sql } = await start();
    loseResponse(get(ServiceDatabase), 'transaction');
    const lease = await leases.acquireInTransaction('a', TTL_MS, async (insert) => {
      await sql('INSERT INTO log (id) VALUES (?)', [await insert()]);
    });
    expect(await sql('SELECT id FROM log')).toEqual([{ id: lease.token }]);
    expect(await table.all()).toHaveLength(1);
  });

  it('renews after a slow response, and counts the TTL from that request', async () => {
    const { leases, table } = await start();
    const insert = table.insert.bind(table);
    // The row's long TTL keeps it from expiring on a busy machine.
    vi.spyOn(table, 'insert').mockImplementationOnce((request) =>
      insert({ ...request, ttlMs: TTL_MS }).finally(() => elapse(request.ttlMs / 2)),
    );
    const sent = recordCalls(table, 'renew');
    const lease = await leases.tryAcquire('a', 400);
    expect(confirmedAt(lease)).toBeLessThanOrEqual(sent.at(-1));
  });
});

describe('assertHeld', () => {
  it("writes in the manager's transaction, so that a deposed leader cannot confirm it", async () => {
    const { leases, db, renewals } = await start();
    const lease = await leases.tryAcquire('a', TTL_MS);
    const runner = db.createQueryRunner();
    try {
      await runner.startTransaction();
      await leases.assertHeld(lease, runner.manager);
      expect(await runner.query('SELECT renewals FROM cluster_leases')).toEqual([{ renewals: 1 }]);
      await runner.rollbackTransaction();
    } finally {
      await runner.release();
    }
    expect(await renewals()).toEqual({ a: 0 });
  });

  it('rejects after the TTL, and does not renew the row that still exists', async () => {
    const { leases, db, renewals } = await start();
    const lease = await leases.tryAcquire('a', TTL_MS);
    await db.transaction(async () => {
      lease.confirm(performance.now() - TTL_MS);
      await expect(leases.assertHeld(lease)).rejects.toMatchObject(LEASE_LOST);
    });
    expect(await renewals()).toEqual({ a: 0 });
  });
});

describe('an observer', () => {
  it('neither removes nor ends a lease that was renewed after its read', async () => {
    const { leases, table, get, renewals } = await start();
    const lease = await leases.tryAcquire('a', TTL_MS);
    const [observed] = await table.all();
    await table.renew([lease.token]);
    vi.spyOn(table, 'all').mockResolvedValueOnce([{ ...observed, ttlMs: 0 }]);
    await get(LeaseExpiry).check();
    expect([await renewals(), lease.isHeld]).toEqual([{ a: 1 }, true]);
  });

  it('counts the TTL from the end of a slow read', async () => {
    const { table, get, renewals } = await start();
    const all = table.all.bind(table);
    let sentAt;
    vi.spyOn(table, 'all').mockImplementationOnce(async () => {
      await elapse(200);
      sentAt = performance.now();
      await table.insert({ ...OF_OTHER_MEMBER, ttlMs: 200 });
      return all();
    });
    await get(LeaseExpiry).check();
    await expect.poll(() => get(LeaseExpiry).check().then(renewals), { interval: 10 }).toEqual({});
    expect(performance.now() - sentAt).toBeGreaterThanOrEqual(200);
  });

  it('removes only the lease that it has read, unless its owner has renewed it', async () => {
    const { table, renewals } = await start();
    for (const key of ['a', 'b', 'c']) await table.insert({ ...OF_OTHER_MEMBER, key });
    const [a, b] = await table.all();
    await table.renewOwned({ ...OF_OTHER_MEMBER, key: 'b' });
    for (const observed of [a, b]) await table.removeUnrenewed(observed);
    expect(await renewals()).toEqual({ b: 1, c: 0 });
  });
});

it('removes only the leases of its earlier processes when a member restarts', async () => {
  const { table, renewals } = await start();
  await table.insert(OF_OTHER_MEMBER);
  for (const process of ['earlier', 'current', null])
    await table.insert({ ...OF_OTHER_MEMBER, key: process ?? 'store', member: 'n3', process });
  await table.removeEarlier('n3', 'current');
  expect(await renewals()).toEqual({ current: 0, other: 0, store: 0 });
});

it('stops renewing when a member ends without its close hook', async () => {
  const cluster = await startCluster({ imports: [LeasesModule] }, { members: 1 });
  const { closed } = cluster.member(1).get(ServiceRuntime).session;

  await cluster.kill(1);

  await expect.poll(() => closed.aborted).toBe(true);
});
