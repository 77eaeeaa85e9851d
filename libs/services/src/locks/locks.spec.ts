import { Injectable } from '@nestjs/common';
import { describe, expect, it, vi } from 'vitest';
import { LeaseExpiry } from '../leases/lease-expiry.js';
import { LeaseTable } from '../leases/lease-table.js';
import { LeasesModule } from '../leases/leases.module.js';
import { Leases } from '../leases/leases.js';
import { captureLog, deferred, startMember, untilAborted } from '../services.fixture.js';
import { ClusterLocksModule, ClusterLockStore, Locks, Singleton } from './index.js';

async function start(options = {}, providers = []) {
  const member = await startMember({ imports: [ClusterLocksModule.forRoot(options)], providers });
  return Object.assign(member, { locks: member.get(Locks), store: member.get(ClusterLockStore) });
}

/** Holds a lock until `release` is called. */
async function hold(locks, name, options = {}) {
  const [held, released] = [deferred(), deferred()];
  const done = locks.withLock(name, options, (lock) => (held.resolve(lock), released));
  return { lock: await Promise.race([held, done]), release: () => (released.resolve(), done) };
}

describe('withLock', () => {
  it('runs callers one at a time, in order, with growing tokens', async () => {
    const { locks, sql } = await start();
    const steps = [];
    const tokens = await Promise.all(
      [1, 2, 3].map((caller) =>
        locks.withLock('a', async ({ fencingToken }) => {
          steps.push(caller);
          await sql('SELECT 1');
          steps.push(caller);
          return fencingToken;
        }),
      ),
    );
    expect(steps).toEqual([1, 1, 2, 2, 3, 3]);
    expect(tokens).toEqual([1, 2, 3]);
    await expect(locks.withLock('a', () => Promise.reject(new Error('mine')))).rejects.toThrow(
      'mine',
    );
    expect(await locks.list()).toEqual([]);
  });

  it('ends a wait at its timeout or signal, and a waiter that gave up blocks no other', async () => {
    const { locks, metrics } = await start();
    const { release } = await hold(locks, 'a');
    for (const waitMs of [0, 20]) {
      await expect(locks.withLock('a', { waitMs }, () => 1)).rejects.toMatchObject({
        code: 'LOCK_TIMEOUT',
        status: 409,
      });
    }
    const caller = new AbortController();
    const waiting = locks.withLock('a', { signal: caller.signal }, () => 1);
    const next = locks.withLock('a', { waitMs: Infinity }, () => 2);
    caller.abort(new Error('gave up'));
    await expect(waiting).rejects.toThrow('gave up');
    expect(await locks.withLock('b', { waitMs: 0 }, () => 3)).toBe(3);
    await release();
    expect(await next).toBe(2);
    expect(await metrics()).toContain('microcluster_locks_total{outcome="timeout"} 2');
  });

  it('renews a lock while its holder runs', async () => {
    const { locks, sql } = await start();
    const { lock, release } = await hold(locks, 'a', { ttlMs: 3_000 });
    await expect
      .poll(async () => (await sql('SELECT renewals FROM cluster_leases'))[0].renewals)
      .toBeGreaterThan(0);
    expect(lock.signal.aborted).toBe(false);
    await release();
  });

  it.each(['transaction', 'optimisticTransaction'])(
    'rejects the %s of a holder that has not noticed its loss',
    async (method) => {
      const { locks, db, sql } = await start();
      const { lock, release } = await hold(locks, 'a');
      const write = () =>
        db[method](async (manager, writes) => {
          const insert = `INSERT INTO log (entry) VALUES ('x')`;
          if (writes) writes.add({ sql: insert });
          else await manager.query(insert);
          await lock.assertHeld(manager);
        });
      await write();
      await sql('DELETE FROM cluster_leases');
      await expect(write()).rejects.toMatchObject({ code: 'LEASE_LOST' });
      expect(lock.signal.aborted).toBe(true);
      expect(await sql('SELECT entry FROM log')).toHaveLength(1);
      await release();
    },
  );

  it('does not release the next holder when a former holder finishes', async () => {
    const { locks, command } = await start();
    const first = await hold(locks, 'a');
    expect(await command('locks list')).toMatchObject({
      rows: [{ name: 'a', member: 'n1', fencingToken: 1 }],
    });
    expect(await command('locks break', 'a')).toEqual({ message: 'Broke the lock "a"' });
    const second = await hold(locks, 'a');
    expect(first.lock.signal.reason).toMatchObject({ code: 'LEASE_LOST' });
    await first.release();
    expect(await locks.list()).toMatchObject([{ fencingToken: second.lock.fencingToken }]);
    await second.release();
    await expect(command('locks break', 'a')).rejects.toThrow('The lock "a" is not held');
  });

  it('does not hand out a lock that was lost while its response was on the way', async () => {
    const { locks, get } = await start();
    const table = get(LeaseTable);
    const insert = table.insert.bind(table);
    vi.spyOn(table, 'insert').mockImplementationOnce(async (request) => {
      const token = await insert(request);
      await expect
        .poll(() =>
          get(LeaseExpiry)
            .check()
            .then(() => table.all()),
        )
        .toEqual([]);
      return token;
    });
    expect(
      await locks.withLock('a', { ttlMs: 400 }, ({ fencingToken }) => fencingToken),
    ).toBeGreaterThan(1);
  });

  it('does not call back with a lock that has just expired, and can acquire it again', async () => {
    const { locks, get } = await start();
    const leases = get(Leases);
    const tryAcquire = leases.tryAcquire.bind(leases);
    vi.spyOn(leases, 'tryAcquire').mockImplementationOnce(async (...args) => {
      const lease = await tryAcquire(...args);
      lease.end('has expired while the event loop was blocked');
      return lease;
    });
    await expect(locks.withLock('a', () => 1)).rejects.toMatchObject({ code: 'LEASE_LOST' });
    expect(await locks.withLock('a', { waitMs: 0 }, () => 2)).toBe(2);
  });

  it('keeps a lock that was renewed after a stalled observer read it', async () => {
    const { locks, get } = await start();
    const table = get(LeaseTable);
    await locks.withLock('a', async ({ fencingToken }) => {
      const [observed] = await table.all();
      await table.renew([fencingToken]);
      expect(await table.removeUnrenewed(observed)).toBe(false);
    });
  });

  it('rejects misuse and invalid arguments', async () => {
    const { locks, db } = await start();
    await expect(db.transaction(() => locks.withLock('a', () => 1))).rejects.toThrow(
      'cannot run inside a transaction',
    );
    await expect(locks.withLock('a', (lock) => lock.assertHeld())).rejects.toThrow(
      'Call it inside dataSource.transaction()',
    );
    for (const name of ['', 'a\0b', '\uD800', 'x'.repeat(501), 7]) {
      await expect(locks.withLock(name, () => 1)).rejects.toThrow(
        'Invalid lock name: must be 1 to 500 characters',
      );
    }
    await expect(locks.withLock('a', { ttlMs: 5 }, () => 1)).rejects.toThrow(
      'ttlMs must be a whole number from 100',
    );
    await expect(locks.withLock('a', { wait: 5 }, () => 1)).rejects.toThrow('"wait"');
    await expect(locks.withLock('a', {})).rejects.toThrow('must be a function');
    expect(await locks.withLock(`'; "é😀 %`, () => locks.list())).toMatchObject([
      { name: `'; "é😀 %` },
    ]);
  });

  it('works in a lifecycle hook that runs before the bootstrap, even after a crash in that hook', async () => {
    const seen = [];
    @Injectable()
    class Seeder {
      constructor(
        private readonly locks: Locks,
        private readonly table: LeaseTable,
      ) {}

      async onModuleInit() {
        await this.table.insert({
          key: 'lock:seed',
          owner: 'a',
          member: 'n1',
          process: 'crashed',
          ttlMs: 60_000,
        });
        for (const round of [1, 2]) {
          await this.locks.withLock('seed', { waitMs: 0, ttlMs: 2_400 }, async ({ signal }) => {
            const until = performance.now() + (round === 1 ? 2_500 : 0);
            await expect.poll(() => performance.now()).toBeGreaterThan(until);
            seen.push([signal.aborted, (await this.locks.list())[0].member]);
          });
        }
      }
    }
    await startMember({
      imports: [ClusterLocksModule.forRoot(), LeasesModule],
      providers: [Seeder],
    });
    await expect
      .poll(() => seen)
      .toEqual([
        [false, 'n1'],
        [false, 'n1'],
      ]);
  });

  it('never hands out a smaller token after a restore, in the same cluster or in a new one', async () => {
    const token = (member) => member.locks.withLock('a', ({ fencingToken }) => fencingToken);
    const original = await start();
    const held = await hold(original.locks, 'held');
    const backup = await original.backUp();
    const before = await token(original);
    await original.admin().restore(backup);
    expect(await token(original)).toBeGreaterThan(before);
    expect(await original.locks.list()).toMatchObject([{ name: 'held' }]);
    await held.release();

    const replacement = await start();
    await replacement.admin().restore(backup);
    const [first, second] = [await token(replacement), await token(replacement)];
    expect(first).toBeGreaterThan(before);
    expect(second).toBe(first + 1);
    expect(await replacement.locks.list()).toEqual([]);
  });

  it('aborts a holder at the end of the grace period of a shutdown', async () => {
    const { locks, close } = await start({ shutdownGraceMs: 10 });
    const started = deferred();
    const holding = locks
      .withLock('a', ({ signal }) => (started.resolve(), untilAborted(signal)))
      .catch((error) => error);
    await started;
    await close();
    expect(await holding).toMatchObject({ code: 'SHUTTING_DOWN' });
  });
});

describe('ClusterLockStore', () => {
  it('lets only the owner renew and release', async () => {
    const { store, locks } = await start();
    expect(await store.acquire('a', 'one', 60_000)).toEqual({ acquired: true, fencingToken: 1 });
    expect(await store.acquire('a', 'one', 60_000)).toEqual({ acquired: false });
    expect(await store.acquire('a', 'two', 60_000)).toEqual({ acquired: false });
    await expect(locks.withLock('a', { waitMs: 0 }, () => 1)).rejects.toMatchObject({
      code: 'LOCK_TIMEOUT',
    });
    expect([await store.renew('a', 'two', 60_000), await store.release('a', 'two')]).toEqual([
      false,
      false,
    ]);
    expect([await store.renew('a', 'one', 60_000), await store.release('a', 'one')]).toEqual([
      true,
      true,
    ]);
    expect(await store.acquire('a', 'two', 60_000)).toEqual({ acquired: true, fencingToken: 2 });
    expect(await store.release('a', 'one')).toBe(false);
  });

  it('expires a lock that is not renewed, but not before its TTL', async () => {
    const { store, locks } = await start();
    const began = performance.now();
    await store.acquire('a', 'one', 200);
    await locks.withLock('a', () => expect(performance.now() - began).toBeGreaterThanOrEqual(200));
    expect(await store.renew('a', 'one', 200)).toBe(false);
  });
});

describe('@Singleton', () => {
  it('restarts a task that fails, and aborts it at shutdown', async () => {
    const log = captureLog();
    const signals = [];
    let isBroken = true;
    @Injectable()
    class Poller {
      @Singleton()
      poll({ signal }) {
        if (isBroken) throw new Error('no sensor');
        signals.push(signal);
      }
    }
    const { locks, close, findings } = await start({}, [Poller]);
    await expect
      .poll(findings, { interval: 10 })
      .toMatchObject([{ check: 'locks', problem: expect.stringContaining('no sensor') }]);
    isBroken = false;
    await expect.poll(() => signals).toHaveLength(1);
    expect(await locks.list()).toMatchObject([{ name: 'Poller.poll' }]);
    expect(log[0]).toBe('The singleton "Poller.poll" failed, and is restarted: no sensor');
    await close();
    expect(signals[0].aborted).toBe(true);
  });

  it('aborts a task that loses its lock, and restarts it without reporting a failure', async () => {
    const log = captureLog();
    const held = [];
    @Injectable()
    class Poller {
      @Singleton({ ttlMs: 3_600_000 })
      poll(lock) {
        held.push(lock);
        return untilAborted(lock.signal);
      }
    }
    const { locks } = await start({}, [Poller]);
    await expect.poll(() => held).toHaveLength(1);
    await locks.break('Poller.poll');
    await expect.poll(() => held.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    expect(log).toEqual([]);
  });

  it('keeps an application that imports the module twice from starting', async () => {
    const imports = [ClusterLocksModule.forRoot(), ClusterLocksModule.forRoot()];
    await expect(startMember({ imports })).rejects.toThrow(
      'Call forRoot() of its module only once',
    );
  });

  it('keeps an application without the module from starting', async () => {
    @Injectable()
    class Poller {
      @Singleton()
      poll() {}
    }
    await expect(startMember({ providers: [Poller] })).rejects.toThrow(
      'ClusterLocksModule.forRoot()',
    );
  });
});
