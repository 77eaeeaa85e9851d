/** Contract: after a rollback has undone a write of an unawaited function, its later writes do not commit. */
import { AsyncResource, createHook } from 'node:async_hooks';
import { stat } from 'node:fs/promises';
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises';
import { Entity, JoinTable, ManyToMany, PrimaryGeneratedColumn } from 'typeorm';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { inRootContext } from '../../src/root-context.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Item } from './entities.fixture.js';

type Work = () => Promise<unknown>;

@Entity()
class Crate {
  @PrimaryGeneratedColumn()
  id!: number;

  @ManyToMany(() => Item, { cascade: true })
  @JoinTable()
  items!: Item[];
}

const REJECTED = 'did not await it, and has been rolled back';

describe.each(ENGINES)('after a rollback on $name', (engine) => {
  const databases = databasesOn(engine);
  const declined = new Error('declined');
  let db: DqliteDataSource;
  let ended: PromiseWithResolvers<void>;

  const insert = (name: string) => db.manager.insert(Item, { name });
  const builder = (name: string) => db.createQueryBuilder().insert().into(Item).values({ name });
  const names = async () => (await db.manager.find(Item)).map(({ name }) => name).toSorted();

  const decline = () => Promise.reject(declined);

  async function rolledBack(work: () => unknown): Promise<void> {
    const transaction = db.transaction(async () => {
      await work();
      throw declined;
    });
    await expect(transaction).rejects.toBe(declined);
    ended.resolve();
  }

  /** The error message of `work`, which a rolled-back transaction has started without awaiting it. */
  async function errorOf(work: Work, until?: Promise<void>): Promise<string | undefined> {
    let outcome: Promise<string> | undefined;
    await rolledBack(() => {
      outcome = work().then(() => 'none', String);
      return until;
    });
    return outcome;
  }

  beforeAll(async () => {
    db = await databases.open({ entities: [Item, Crate] });
  });

  beforeEach(async () => {
    ended = Promise.withResolvers();
    db.subscribers.splice(0);
    await db.manager.clear(Item);
  });

  describe.each<[string, (work: Work) => Promise<unknown>]>([
    ['a transaction', (work) => work()],
    ['a nested transaction', (work) => db.transaction(work)],
  ])('of %s', (_, around) => {
    it.each<[string, Work]>([
      ['a query', () => db.query("INSERT INTO item (name) VALUES ('b')")],
      ['a save()', () => db.manager.save(Item, { name: 'b' })],
      ['a save() of two', () => db.manager.save(Item, [{ name: 'b' }, { name: 'c' }])],
      ['a batch', () => db.batch([builder('b')])],
      ['a transaction', () => db.transaction(() => insert('b'))],
      ['a retryable transaction', () => db.retryableTransaction(() => insert('b'))],
      ['an optimistic one', () => db.optimisticTransaction((_m, it) => it.add(builder('b')))],
      ['a retry', () => insert('b').catch(() => insert('b'))],
      ['a write after a read', () => names().then(() => insert('b'))],
      ['a write after a timer', () => ended.promise.then(turn).then(() => insert('b'))],
      ['a write after I/O', () => stat('.').then(() => insert('b'))],
      ['a bound function', () => AsyncResource.bind(() => insert('b'))()],
    ])('rejects %s as the second write', async (_name, second) => {
      await around(async () => {
        expect(await errorOf(() => insert('a').then(second))).toContain(REJECTED);
      });
      expect(await names()).toEqual([]);
    });

    it("runs the callbacks of timers, and the caller's own writes", async () => {
      await around(async () => {
        const written: Promise<unknown>[] = [];
        const schedule = (name: string, set: (callback: () => void) => NodeJS.Timeout | void) => {
          const { promise, resolve } = Promise.withResolvers<unknown>();
          const timer = set(() => {
            if (timer) clearTimeout(timer);
            resolve(ended.promise.then(() => insert(name)));
          });
          written.push(promise);
        };
        await rolledBack(async () => {
          schedule('immediate', (callback) => void setImmediate(callback));
          await insert('a');
          schedule('interval', (callback) => setInterval(callback, 1));
          schedule('timeout', (callback) => setTimeout(callback, 1));
          schedule('later', (callback) => setTimeout(callback, 50));
          await insert('b');
        });
        await Promise.all([...written, insert('own')]);
      });
      expect(await names()).toEqual(['immediate', 'interval', 'later', 'own', 'timeout']);
    });
  });

  it.each<[string, Work]>([
    ['a helper that reads first', () => names().then(() => insert('a'))],
    ['a nested transaction', () => db.transaction(() => insert('a'))],
    ['an optimistic one', () => db.optimisticTransaction((_m, it) => it.add(builder('a')))],
    ['an awaited timer', () => new Promise((done) => setImmediate(() => done(insert('a'))))],
  ])('rejects a branch of Promise.all() that has written in %s', async (_, first) => {
    const written = Promise.withResolvers<void>();
    const book = async (): Promise<void> => {
      await first();
      written.resolve();
      await ended.promise;
      await insert('b');
    };
    let booking: Promise<void> | undefined;
    await rolledBack(() => Promise.all([(booking = book()), written.promise.then(decline)]));
    await expect(booking).rejects.toThrow(REJECTED);
    expect(await names()).toEqual([]);
  });

  it.each<[string, (first: Promise<unknown>) => Promise<unknown>]>([
    ['a concurrent write', () => insert('c')],
    ['a concurrent read', () => names()],
    ['a later write', (first) => first.then(turn).then(() => insert('c'))],
  ])('rejects an idle function if the callback fails right after %s', async (_, sibling) => {
    let booking: Promise<unknown> | undefined;
    await rolledBack(() => {
      const first = insert('a');
      booking = first.then(() => ended.promise).then(() => insert('b'));
      return Promise.all([first, sibling(first)]);
    });
    await expect(booking).rejects.toThrow(REJECTED);
  });

  it.each<[string, (booking: Promise<void>, written: Promise<void>) => Promise<unknown>]>([
    ['right after its first write', (_, written) => written],
    ['after a write of its own', (_, written) => written.then(() => insert('c'))],
    ['after a race', (booking, written) => Promise.race([booking, written.then(turn)])],
  ])('rejects an idle function if the callback fails %s', async (_, wait) => {
    const written = Promise.withResolvers<void>();
    const book = async (): Promise<void> => {
      await insert('a');
      written.resolve();
      await ended.promise;
      await insert('b');
    };
    let booking: Promise<void> | undefined;
    await rolledBack(() => wait((booking = book()), written.promise));
    await expect(booking).rejects.toThrow(REJECTED);
  });

  it('rejects a function whose first write follows the end of the callback', async () => {
    let booking: Promise<unknown> | undefined;
    const transaction = db.transaction(async (manager) => {
      await insert('a');
      const first = manager.count(Item).then(() => manager.insert(Item, { name: 'b' }));
      booking = first.then(() => ended.promise).then(() => insert('c'));
      throw declined;
    });
    await expect(transaction).rejects.toBe(declined);
    ended.resolve();
    await expect(booking).rejects.toThrow(REJECTED);
  });

  describe.each<[string, Work]>([
    ['a save()', () => db.manager.save(Item, { name: 'a' })],
    ['a save() of two', () => db.manager.save(Item, [{ name: 'a' }, { name: 'b' }])],
    [
      'a save() with cascades',
      () => db.manager.save(Crate, { items: [{ name: 'a' }, { name: 'b' }] }),
    ],
    [
      'reads and writes',
      () =>
        names()
          .then(turn)
          .then(() => insert('a'))
          .then(names)
          .then(() => insert('b')),
    ],
    ['a failed write', () => insert('a').then(() => db.query('DELETE FROM missing').catch(String))],
    ['a batch', () => db.batch([builder('a'), builder('b')])],
    ['a nested transaction', () => db.transaction(() => insert('a'))],
    ['a nested rollback', () => insert('a').then(() => db.transaction(decline).catch(String))],
    ['a nested optimistic one', () => db.optimisticTransaction((_m, it) => it.add(builder('a')))],
  ])('of a callback that has awaited %s', (_, write) => {
    it.each([false, true])('runs its timers and a shared queue (subscriber: %s)', async (has) => {
      const log = () =>
        turn().then(() => db.query('INSERT INTO item (name) VALUES (hex(randomblob(8)))'));
      if (has) db.subscribers.push({ afterInsert: log });
      // Like p-limit 3 and many mutexes, this queue starts each job in the context of the previous one.
      const jobs: Work[] = [() => ended.promise];
      const drain = async (): Promise<void> => {
        for (const job of jobs) await job();
      };
      let background: Promise<unknown> | undefined;
      await rolledBack(async () => {
        await write();
        const timer = sleep(1).then(() => ended.promise);
        background = Promise.all([drain(), timer.then(() => insert('timer'))]);
        inRootContext(() => jobs.push(() => insert('other request')));
        db.subscribers.splice(0);
      });
      await background;
      expect(await names()).toEqual(['other request', 'timer']);
    });
  });

  it('runs the background work of a subscriber that has awaited its write', async () => {
    let background: Promise<unknown> | undefined;
    db.subscribers.push({
      async afterInsert() {
        db.subscribers.splice(0);
        await insert('log');
        background = ended.promise.then(() => insert('b'));
      },
    });
    await rolledBack(() => db.manager.save(Item, { name: 'a' }));
    await background;
    expect(await names()).toEqual(['b']);
  });

  it('runs a write to another database', async () => {
    const other = await databases.open({ entities: [Item] });
    const log = () => other.manager.insert(Item, { name: 'log' });
    expect(
      await errorOf(
        () =>
          insert('a')
            .then(() => ended.promise)
            .then(log),
        turn(),
      ),
    ).toBe('none');
  });

  it("undoes the writes that directly follow one in flight at a runner's rollback", async () => {
    await using runner = db.createQueryRunner();
    const write = (name: string) => runner.manager.insert(Item, { name });
    await runner.startTransaction();
    const booking = write('a')
      .then(() => write('b'))
      .then(() => write('c'));
    await runner.rollbackTransaction();
    await Promise.allSettled([booking]);
    await write('own');
    expect(await names()).toEqual(['own']);
  });

  it("rejects the second write of a timer's callback", async () => {
    const written = Promise.withResolvers<void>();
    const book = () => insert('a').then(() => (written.resolve(), ended.promise));
    const inTimer = () =>
      new Promise((done) => setImmediate(() => done(book().then(() => insert('b')))));
    expect(await errorOf(inTimer, written.promise)).toContain(REJECTED);
  });

  it('rejects the second write while another hook tracks promises', async () => {
    const hook = createHook({ init() {} }).enable();
    onTestFinished(() => void hook.disable());
    expect(await errorOf(() => insert('a').then(() => insert('b')))).toContain(REJECTED);
  });

  it('rejects the second write of a function that a subscriber of save() has started', async () => {
    let booking: Promise<unknown> | undefined;
    db.subscribers.push({
      async afterInsert() {
        const first = db.query("INSERT INTO item (name) VALUES ('b')");
        booking = first.then(() => ended.promise).then(() => insert('c'));
        await first.then(turn);
        throw declined;
      },
    });
    await expect(db.manager.save(Item, { name: 'a' })).rejects.toBe(declined);
    db.subscribers.splice(0);
    ended.resolve();
    await expect(booking).rejects.toThrow(REJECTED);
  });

  it('rejects the second write of a discarded attempt, and commits the next attempt', async () => {
    const bookings: Promise<unknown>[] = [];
    await db.optimisticTransaction(async () => {
      const attempt = bookings.length;
      await names();
      if (attempt === 0) await inRootContext(() => insert('conflict'));
      const first = insert(`a${attempt}`);
      bookings.push(Promise.allSettled([first, ended.promise]).then(() => insert(`b${attempt}`)));
      await first.finally(turn);
    });
    ended.resolve();
    await Promise.allSettled(bookings);
    expect(await names()).toEqual(['a1', 'b1', 'conflict']);
  });

  it('runs a continuation if the rollback has undone no write', async () => {
    expect(await errorOf(() => ended.promise.then(() => insert('a')))).toBe('none');
  });

  it('runs the listener of a port that the callback has opened', async () => {
    const received = Promise.withResolvers<unknown>();
    let channel: MessageChannel | undefined;
    onTestFinished(() => channel?.port2.close());
    await rolledBack(async () => {
      await insert('a');
      channel = new MessageChannel();
      channel.port1.addEventListener('message', () => received.resolve(insert('b')));
    });
    channel?.port2.postMessage('write');
    await received.promise;
    expect(await names()).toEqual(['b']);
  });

  it('lets a loop recover after the timeout of a statement', async () => {
    const shared = db;
    onTestFinished(() => void (db = shared));
    db = await databases.open({ entities: [Item], deadlineMs: 1_000 });
    const loop = async (): Promise<void> => {
      await insert('a');
      await expect(insert('b')).rejects.toThrow(REJECTED);
      while (!(await insert('c').catch(() => sleep(100))));
    };
    expect(await errorOf(loop)).toBe('none');
    expect(await names()).toEqual(['c']);
  });
});
