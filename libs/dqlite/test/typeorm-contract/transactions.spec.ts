/** Contract: concurrent transactions are isolated, and commit or roll back correctly. */
import { setImmediate as turn } from 'node:timers/promises';
import { QueryFailedError } from 'typeorm';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { inRootContext } from '../../src/root-context.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { TRANSACTION_IDLE_TIMEOUT_MS } from '../../src/typeorm/transactions/idle-timeout-connection.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Audited, Author, Book, Item, Tag } from './entities.fixture.js';

describe.each(ENGINES)('transactions on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;

  beforeEach(async () => {
    dataSource = await databases.open({
      entities: [Author, Book, Tag, Item, Audited],
      poolSize: 4,
    });
  });

  it('isolates twenty concurrent transactions, half of which roll back', async () => {
    const outcomes = await Promise.allSettled(
      Array.from({ length: 20 }, (_, i) =>
        dataSource.transaction(async (manager) => {
          const count = await manager.count(Item);
          await manager.save(Item, { name: `n${i}`, amount: count });
          await turn();
          await manager.save(Item, { name: `m${i}`, amount: count });
          if (i % 2 === 1) throw new Error('roll back');
        }),
      ),
    );
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(10);
    const items = await dataSource.getRepository(Item).find({ order: { id: 'ASC' } });
    // Every transaction saw exactly the writes of those that committed before it.
    expect(items.map(({ amount }) => amount)).toEqual(
      Array.from({ length: 20 }, (_, i) => i - (i % 2)),
    );
    expect(new Set(items.map(({ name }) => name)).size).toBe(20);
  });

  it('hides uncommitted writes from other connections', async () => {
    const items = dataSource.getRepository(Item);
    const runner = dataSource.createQueryRunner();
    await runner.startTransaction();
    await runner.manager.insert(Item, { name: 'hidden' });
    expect(await items.count()).toBe(0);
    await runner.commitTransaction();
    await runner.release();
    expect(await items.count()).toBe(1);
  });

  it('gives a read transaction one snapshot, and rejects writes in it', async () => {
    const items = dataSource.getRepository(Item);
    await items.insert({ name: 'a' });
    await dataSource.readTransaction(async (manager) => {
      expect(await manager.count(Item)).toBe(1);
      await inRootContext(() => items.insert({ name: 'b' }));
      expect(await manager.count(Item)).toBe(1);
      await expect(manager.insert(Item, { name: 'c' })).rejects.toMatchObject({
        driverError: { code: 'STATEMENT_REFUSED' },
      });
    });
    expect(await items.count()).toBe(2);
  });

  it('provides at least the requested isolation level', async () => {
    await dataSource.transaction('READ UNCOMMITTED', async (manager) => {
      await manager.insert(Item, { name: 'hidden' });
      expect(await dataSource.readTransaction((reader) => reader.count(Item))).toBe(0);
    });
  });

  it('reports the requested isolation level, and resets it for the next transaction', async ({
    skip,
  }) => {
    const read = 'PRAGMA read_uncommitted';
    await dataSource.query(read).catch((error: unknown) => {
      skip(String(error).includes('not authorized'), 'the server denies the pragma');
    });
    const requested = await dataSource.transaction('READ UNCOMMITTED', (manager) =>
      manager.query(read),
    );
    expect(requested).toEqual([{ read_uncommitted: 1 }]);
    const next = await dataSource.transaction((manager) => manager.query(read));
    expect(next).toEqual([{ read_uncommitted: 0 }]);
  });

  it("sends BEGIN, COMMIT and ROLLBACK through the runner's query() method", async () => {
    const runner = dataSource.createQueryRunner();
    const query = vi.spyOn(runner, 'query');
    await runner.startTransaction();
    await runner.commitTransaction();
    await runner.startTransaction();
    await runner.rollbackTransaction();
    await runner.release();
    const statements = query.mock.calls.map(([sql]) => sql);
    expect(statements).toEqual(['BEGIN TRANSACTION', 'COMMIT', 'BEGIN TRANSACTION', 'ROLLBACK']);
  });

  it('nests with savepoints', async () => {
    await dataSource.transaction(async (outer) => {
      await outer.insert(Item, { name: 'outer' });
      await expect(
        outer.transaction(async (inner) => {
          await inner.insert(Item, { name: 'inner' });
          throw new Error('inner fails');
        }),
      ).rejects.toThrow('inner fails');
      await outer.transaction(async (inner) => {
        await inner.insert(Item, { name: 'second' });
        await inner.transaction((third) => third.insert(Item, { name: 'third' }));
      });
    });
    const items = await dataSource.getRepository(Item).find({ order: { name: 'ASC' } });
    expect(items.map(({ name }) => name)).toEqual(['outer', 'second', 'third']);
  });

  it('stays usable after a failed statement, and commits the rest', async () => {
    await dataSource.transaction(async (manager) => {
      await manager.insert(Item, { name: 'a' });
      await expect(manager.insert(Item, { name: 'a' })).rejects.toBeInstanceOf(QueryFailedError);
      await manager.insert(Item, { name: 'b' });
    });
    expect(await dataSource.getRepository(Item).count()).toBe(2);
  });

  it('commits nothing after the database has ended the transaction', async () => {
    await expect(
      dataSource.transaction(async (manager) => {
        await manager.insert(Item, { name: 'a' });
        const ending = manager.query("INSERT OR ROLLBACK INTO item (name) VALUES ('a')");
        await expect(ending).rejects.toBeInstanceOf(QueryFailedError);
        await manager.insert(Item, { name: 'b' });
      }),
    ).rejects.toMatchObject({ driverError: { code: 'TRANSACTION_ENDED' } });
    expect(await dataSource.getRepository(Item).count()).toBe(0);
  });

  it('commits nothing if a transaction fails while more of its statements are in flight', async () => {
    let others: Promise<unknown> | undefined;
    await expect(
      dataSource.transaction(async (manager) => {
        await manager.insert(Item, { name: 'a' });
        const failing = manager.query("INSERT INTO item (name) VALUES ('a')");
        const oneByOne = async (): Promise<void> => {
          await manager.query("INSERT INTO item (name) VALUES ('b')");
          await manager.query("INSERT INTO item (name) VALUES ('c')");
        };
        others = Promise.allSettled([
          oneByOne(),
          manager.query("INSERT INTO item (name) VALUES ('d')"),
          manager.query("INSERT INTO item (name) VALUES ('e') RETURNING id"),
        ]);
        await failing;
      }),
    ).rejects.toMatchObject({ driverError: { code: 'CONSTRAINT' } });
    await others;

    expect(await dataSource.getRepository(Item).find()).toEqual([]);
  });

  it.each(['COMMIT', 'ROLLBACK'])('rejects statements that are issued after %s', async (end) => {
    const runner = dataSource.createQueryRunner();
    await runner.startTransaction();
    const ending = runner.query(end);
    const late = await Promise.allSettled([
      runner.query("INSERT INTO item (name) VALUES ('a')"),
      runner.stream('SELECT * FROM item').then((rows) => rows.toArray()),
      runner.query('BEGIN'),
    ]);
    await ending;
    await runner.release();

    for (const outcome of late) {
      expect(outcome).toMatchObject({ reason: { driverError: { code: 'TRANSACTION_ENDED' } } });
    }
    expect(await dataSource.getRepository(Item).count()).toBe(0);
  });

  it('checks deferred foreign keys at the commit, and rolls back', async () => {
    await expect(
      dataSource.transaction(async (manager) => {
        await manager.query('PRAGMA defer_foreign_keys = ON');
        await manager.query("INSERT INTO book (title, authorId) VALUES ('t', 77)");
      }),
    ).rejects.toMatchObject({ driverError: { code: 'CONSTRAINT', sqliteCode: 787 } });
    expect(await dataSource.getRepository(Book).count()).toBe(0);
    await dataSource.getRepository(Item).insert({ name: 'writers are not stuck' });
  });

  it('supports transactions in plain SQL, and rolls back one that a runner leaves open', async () => {
    const runner = dataSource.createQueryRunner();
    await runner.query('BEGIN');
    await runner.query("INSERT INTO item (name) VALUES ('a')");
    expect(runner.isTransactionActive).toBe(true);
    await runner.query('COMMIT');
    await runner.query('BEGIN');
    await runner.query("INSERT INTO item (name) VALUES ('b')");
    await runner.release();
    expect(await dataSource.getRepository(Item).count()).toBe(1);
    await dataSource.getRepository(Item).insert({ name: 'c' });
  });

  it.each(['BEGIN', '/* all */ begin immediate', 'COMMIT', 'ROLLBACK'])(
    'rejects %s without a dedicated connection',
    async (statement) => {
      for (const by of [dataSource, dataSource.manager, dataSource.getRepository(Item)]) {
        await expect(by.query(statement)).rejects.toMatchObject({
          driverError: { code: 'STATEMENT_REFUSED' },
        });
      }
    },
  );

  it.each(['COMMIT', 'ROLLBACK'])('rejects %s without an open transaction', async (statement) => {
    const runner = dataSource.createQueryRunner();
    await expect(runner.query(statement)).rejects.toMatchObject({
      driverError: { code: 'STATEMENT_REFUSED' },
    });
    await runner.release();
  });

  it("releases the write lock when a runner's transaction ends", async () => {
    const runner = dataSource.createQueryRunner();
    await runner.startTransaction();
    await runner.manager.insert(Item, { name: 'a' });
    await runner.commitTransaction();
    await dataSource.withOptions({ deadlineMs: 60_000 }, () =>
      dataSource.getRepository(Item).insert({ name: 'b' }),
    );
    await runner.startTransaction();
    await runner.rollbackTransaction();
    await runner.manager.insert(Item, { name: 'c' });
    await runner.release();
    expect(await dataSource.getRepository(Item).count()).toBe(3);
  });

  it('rolls back an idle transaction, so that others can write again', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    try {
      const runner = dataSource.createQueryRunner();
      await runner.startTransaction();
      await runner.manager.insert(Item, { name: 'forgotten' });
      for (let i = 0; i < 2; i += 1) {
        vi.advanceTimersByTime(TRANSACTION_IDLE_TIMEOUT_MS - 1);
        expect(await runner.manager.count(Item)).toBe(1);
      }

      vi.advanceTimersByTime(TRANSACTION_IDLE_TIMEOUT_MS);

      await dataSource.getRepository(Item).insert({ name: 'next' });
      await expect(runner.commitTransaction()).rejects.toMatchObject({
        driverError: { code: 'TIMEOUT' },
      });
      await runner.rollbackTransaction();
      await runner.release();
    } finally {
      vi.useRealTimers();
    }
    expect(await dataSource.getRepository(Item).find()).toMatchObject([{ name: 'next' }]);
  });

  it('has no idle timeout for a read transaction', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    try {
      await dataSource.readTransaction(async (manager) => {
        await manager.count(Item);
        vi.advanceTimersByTime(2 * TRANSACTION_IDLE_TIMEOUT_MS);
        expect(await manager.count(Item)).toBe(0);
      });
    } finally {
      vi.useRealTimers();
    }
  });

  it('rejects a savepoint outside a transaction, and BEGIN inside one', async () => {
    const runner = dataSource.createQueryRunner();
    await expect(runner.query('SAVEPOINT mine')).rejects.toMatchObject({
      driverError: { code: 'STATEMENT_REFUSED' },
    });
    await runner.query('BEGIN');
    await expect(runner.query('BEGIN')).rejects.toBeInstanceOf(QueryFailedError);
    await runner.manager.insert(Item, { name: 'still in the first' });
    await runner.query('ROLLBACK');
    await runner.release();
    expect(await dataSource.getRepository(Item).count()).toBe(0);
  });

  it('queues writers without errors while others read', async () => {
    const items = dataSource.getRepository(Item);
    await Promise.all(
      Array.from({ length: 60 }, async (_, i) => {
        if (i % 3 === 0) await items.count();
        else await items.insert({ name: `n${i}` });
      }),
    );
    expect(await items.count()).toBe(40);
  });
});
