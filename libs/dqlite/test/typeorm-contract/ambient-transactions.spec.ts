/**
 * Contract: code inside a transaction joins it, even through another repository, as on TypeORM's own SQLite driver.
 * Otherwise it would wait for the write lock that the transaction holds.
 */
import 'reflect-metadata';
import { once } from 'node:events';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  Column,
  Entity,
  type EntitySubscriberInterface,
  type InsertEvent,
  PrimaryGeneratedColumn,
  type Repository,
  type TransactionStartEvent,
} from 'typeorm';
import { inRootContext } from '../../src/root-context.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Item } from './entities.fixture.js';

@Entity()
class Trace {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column()
  text!: string;
}

/** Writes through a repository that was injected earlier, as an application's audit log does. */
class Tracer implements EntitySubscriberInterface<Item> {
  traces: Repository<Trace> | undefined;

  listenTo(): typeof Item {
    return Item;
  }

  async afterInsert({ entity }: InsertEvent<Item>): Promise<void> {
    await this.traces?.save({ text: entity.name });
  }
}

/** Much shorter than the default wait for the write lock. */
const DEADLINE_MS = 5_000;
const READ_ONLY = 'read-only; use transaction()';

describe.each(ENGINES)('within a transaction on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;
  let items: Repository<Item>;
  let traces: Repository<Trace>;

  beforeEach(async () => {
    dataSource = await databases.open({
      entities: [Item, Trace],
      poolSize: 1,
      deadlineMs: DEADLINE_MS,
    });
    items = dataSource.getRepository(Item);
    traces = dataSource.getRepository(Trace);
  });

  const names = async (): Promise<string[]> => {
    const found = await items.find({ order: { id: 'ASC' } });
    return found.map(({ name }) => name);
  };

  it('another repository reads and writes in the transaction', async () => {
    await dataSource.transaction(async (manager) => {
      await manager.save(Item, { name: 'a' });
      expect(await names()).toEqual(['a']);
      await items.save({ name: 'b' });
      await dataSource.query("INSERT INTO item (name) VALUES ('c')");
      await items.createQueryBuilder().insert().values({ name: 'd' }).execute();
    });
    expect(await names()).toEqual(['a', 'b', 'c', 'd']);
  });

  it('a rollback undoes the writes of every repository', async () => {
    const failing = dataSource.transaction(async () => {
      await items.save({ name: 'a' });
      await Promise.all([items.save({ name: 'b' }), traces.save({ text: 'b' })]);
      throw new Error('undo all');
    });
    await expect(failing).rejects.toThrow('undo all');
    expect(await names()).toEqual([]);
    expect(await traces.count()).toBe(0);
  });

  it('a second transaction is nested, and can roll back independently', async () => {
    await dataSource.transaction(async (manager) => {
      await manager.save(Item, { name: 'a' });
      const nested = dataSource.transaction(async (inner) => {
        await inner.save(Item, { name: 'b' });
        await dataSource.transaction((third) => third.save(Item, { name: 'c' }));
        expect(await names()).toEqual(['a', 'b', 'c']);
        throw new Error('undo this');
      });
      await expect(nested).rejects.toThrow('undo this');
      await dataSource.transaction(() => items.save({ name: 'd' }));
    });
    expect(await names()).toEqual(['a', 'd']);
  });

  it('work that outlives a nested transaction joins the enclosing one', async () => {
    await dataSource.transaction(async () => {
      const over = new AbortController();
      let late: Promise<unknown> | undefined;
      await dataSource.transaction(async () => {
        late = once(over.signal, 'abort').then(() => items.save({ name: 'a' }));
      });
      over.abort();
      await late;
      expect(await names()).toEqual(['a']);
    });
  });

  it('a subscriber sees an active transaction from before its start until before its commit', async () => {
    const seen: boolean[] = [];
    const see = ({ queryRunner }: TransactionStartEvent): void => {
      seen.push(queryRunner.isTransactionActive);
    };
    dataSource.subscribers.push({
      beforeTransactionStart: see,
      afterTransactionStart: see,
      beforeTransactionCommit: see,
      afterTransactionCommit: see,
    });
    await dataSource.transaction(async () => undefined);
    expect(seen).toEqual([true, true, true, false]);
  });

  it('a query runner can begin again after a subscriber has failed before the start', async () => {
    const failure = new Error('not now');
    const subscriber = { beforeTransactionStart: () => Promise.reject(failure) };
    dataSource.subscribers.push(subscriber);
    const runner = dataSource.createQueryRunner();
    await expect(runner.startTransaction()).rejects.toBe(failure);
    expect(runner.isTransactionActive).toBe(false);
    dataSource.subscribers.splice(0);
    await runner.startTransaction();
    await runner.rollbackTransaction();
    await runner.release();
  });

  it('a subscriber writes into the transaction that save() has begun', async () => {
    const tracer = new Tracer();
    tracer.traces = traces;
    dataSource.subscribers.push(tracer);
    await items.save([{ name: 'a' }, { name: 'b' }]);
    await expect(items.save([{ name: 'c' }, { name: 'a' }])).rejects.toMatchObject({
      driverError: { code: 'CONSTRAINT' },
    });
    expect((await traces.find()).map(({ text }) => text)).toEqual(['a', 'b']);
  });

  it('unawaited work finishes before the transaction ends', async () => {
    const unawaited: Promise<unknown>[] = [];
    await dataSource.transaction(async (manager) => {
      await manager.save(Item, { name: 'a' });
      unawaited.push(items.save([{ name: 'b' }, { name: 'c' }, { name: 'd' }]));
      unawaited.push(dataSource.transaction((inner) => inner.save(Item, { name: 'e' })));
    });
    const failing = dataSource.transaction(async () => {
      unawaited.push(items.save([{ name: 'f' }, { name: 'g' }]));
      throw new Error('undo all');
    });
    await expect(failing).rejects.toThrow('undo all');
    const outcomes = await Promise.allSettled(unawaited);
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled']);
    expect((await names()).toSorted()).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('a read transaction sees only committed data', async () => {
    dataSource = await databases.open({ entities: [Item], deadlineMs: DEADLINE_MS });
    items = dataSource.getRepository(Item);
    await dataSource.transaction(async () => {
      await items.save({ name: 'a' });
      await dataSource.readTransaction(async (manager) => {
        expect(await manager.count(Item)).toBe(0);
        expect(await names()).toEqual([]);
        await expect(items.save({ name: 'c' })).rejects.toThrow(READ_ONLY);
      });
      await items.save({ name: 'b' });
    });
    expect(await names()).toEqual(['a', 'b']);
  });

  describe.each<[string, (work: () => Promise<void>) => Promise<void>]>([
    ['readTransaction()', (work) => dataSource.readTransaction(work)],
    ['a local read', (work) => dataSource.readTransaction(work, { consistency: 'local' })],
    [
      "the transaction of a 'slave' runner",
      async (work) => {
        await using runner = dataSource.createQueryRunner('slave');
        await runner.manager.transaction(work);
      },
    ],
  ])('in %s', (_, reading) => {
    it('every read sees one snapshot', async () => {
      dataSource = await databases.open({ entities: [Item], cache: true });
      items = dataSource.getRepository(Item);
      const select = () => items.createQueryBuilder();
      await items.insert({ name: 'a' });
      await reading(async () => {
        expect(dataSource.isInTransaction).toBe(true);
        expect(await names()).toEqual(['a']);
        await inRootContext(async () => {
          await items.insert({ name: 'b' });
          await items.find({ cache: 60_000 });
        });
        const results = [
          await items.find({ cache: 60_000 }),
          await dataSource.query('SELECT * FROM item'),
          await (await select().stream()).toArray(),
          ...(await dataSource.batch([select()])),
          await dataSource.transaction(names),
          await dataSource.readTransaction(names),
          await dataSource.retryableTransaction(names),
          await dataSource.optimisticTransaction(names),
        ];
        expect(results.map(({ length }) => length)).toEqual(results.map(() => 1));
      });
      expect(await names()).toEqual(['a', 'b']);
    });

    it('a nested read transaction can wait for its parent and its siblings', async () => {
      await items.insert({ name: 'a' });
      await reading(async () => {
        const started = Promise.withResolvers<void>();
        const shared = started.promise.then(names);
        const results = await Promise.all([
          dataSource.readTransaction(() => shared),
          dataSource.readTransaction(async () => started.resolve()).then(names),
        ]);
        expect(results).toEqual([['a'], ['a']]);
      });
    });

    it('an unawaited nested read transaction keeps the snapshot', async () => {
      let count: Promise<number> | undefined;
      await reading(async () => {
        await names();
        count = dataSource.readTransaction(async (manager) => {
          await inRootContext(() => items.insert({ name: 'a' }));
          return (await manager.count(Item)) + (await items.count());
        });
      });
      expect(await count).toBe(0);
    });

    it('every write is rejected', async () => {
      await items.insert({ name: 'a' });
      const remove = () => items.createQueryBuilder().delete();
      const writes = [
        () => items.delete({ name: 'a' }),
        () => items.save({ name: 'b' }),
        () => items.save([{ name: 'b' }, { name: 'c' }]),
        () => dataSource.query('DELETE FROM item'),
        () => dataSource.batch([remove()]),
        () => dataSource.transaction((manager) => manager.clear(Item)),
        () => dataSource.retryableTransaction(() => remove().execute()),
        () => dataSource.optimisticTransaction((_manager, queue) => queue.add(remove())),
        async () => {
          await using runner = dataSource.createQueryRunner();
          await (await runner.stream('DELETE FROM item RETURNING id')).toArray();
        },
      ];
      await reading(async () => {
        for (const write of writes) await expect(write()).rejects.toThrow(READ_ONLY);
        expect(await names()).toEqual(['a']);
      });
      expect(await names()).toEqual(['a']);
    });

    it('work that outlives the callback runs independently', async () => {
      const over = Promise.withResolvers<void>();
      let late: Promise<unknown> | undefined;
      await reading(async () => {
        late = over.promise.then(() => items.save({ name: 'late' }));
      });
      over.resolve();
      await late;
      expect(await names()).toEqual(['late']);
    });
  });

  it('no other query runner can end the transaction', async () => {
    const attempt = dataSource.transaction(async () => {
      await items.save({ name: 'a' });
      await dataSource.query('COMMIT');
    });
    await expect(attempt).rejects.toMatchObject({ driverError: { code: 'STATEMENT_REFUSED' } });
    const runner = await dataSource.transaction(async () => dataSource.createQueryRunner());
    await expect(runner.commitTransaction()).rejects.toThrow('Transaction is not started');
    await runner.release();
    expect(await names()).toEqual([]);
  });

  it('work that outlives the transaction runs independently', async () => {
    const over = new AbortController();
    let late: Promise<unknown> | undefined;
    const kept = await dataSource.transaction(async () => {
      late = once(over.signal, 'abort').then(() => items.save({ name: 'late' }));
      return dataSource.createQueryRunner();
    });
    over.abort();
    await late;
    await expect(kept.query('SELECT 1')).rejects.toMatchObject({
      driverError: { code: 'TRANSACTION_ENDED' },
    });
    await kept.release();
    expect(await names()).toEqual(['late']);
  });
});
