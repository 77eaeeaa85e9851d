/** Contract: subscribers see one query runner for a whole transaction, as on better-sqlite3. */
import {
  DataSource,
  type EntityManager,
  type EntitySubscriberInterface,
  type InsertEvent,
  type QueryRunner,
} from 'typeorm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Item } from './entities.fixture.js';

type Event = Pick<InsertEvent<Item>, 'queryRunner' | 'manager'>;
type Publish = (...values: unknown[]) => void;

/** Calls `collect` after each write, and `flush` after each commit or rollback. */
function outbox(
  collect: (event: Event, write: string) => void,
  flush: (event: Event, end: string) => unknown,
): EntitySubscriberInterface<Item> {
  return {
    afterInsert: (event) => collect(event, `insert ${event.entity.name}`),
    afterUpdate: (event) => collect(event, 'update'),
    afterRemove: (event) => collect(event, 'remove'),
    afterTransactionCommit: async (event) => flush(event, 'commit'),
    afterTransactionRollback: async (event) => flush(event, 'rollback'),
  };
}

const SUBSCRIBERS: Record<string, (publish: Publish) => EntitySubscriberInterface<Item>> = {
  'collects in data': (publish) =>
    outbox(
      ({ queryRunner: { data } }, write) => (data['pending'] ??= []).push([write, data['user']]),
      ({ queryRunner: { data } }, end) => publish(end, data['pending']?.splice(0) ?? []),
    ),
  'replaces data': (publish) =>
    outbox(
      ({ queryRunner }, write) => {
        queryRunner.data = { pending: [...(queryRunner.data['pending'] ?? []), write] };
      },
      ({ queryRunner }, end) => {
        publish(end, queryRunner.data);
        queryRunner.data = {};
      },
    ),
  'keys a WeakMap by the runner, and checks the depth': (publish) => {
    const pending = new WeakMap<QueryRunner, unknown[]>();
    const stateOf = (runner: QueryRunner): unknown[] => [
      runner.isTransactionActive,
      Reflect.get(runner, 'transactionDepth'),
    ];
    return outbox(
      ({ queryRunner: runner }, write) =>
        pending.set(runner, [...(pending.get(runner) ?? []), write, ...stateOf(runner)]),
      ({ queryRunner: runner }, end) => {
        publish(end, ...stateOf(runner));
        if (!runner.isTransactionActive) publish(pending.get(runner)?.splice(0));
      },
    );
  },
  'keeps the manager and the runner': (publish) => {
    const kept: Event[] = [];
    const count = async (): Promise<void> => {
      for (const { manager, queryRunner } of kept)
        publish(await manager.count(Item), await queryRunner.query('SELECT name FROM item'));
    };
    return { ...outbox((event) => kept.push(event), count), beforeTransactionCommit: count };
  },
};

const declined = new Error('declined');
const ignoreDeclined = (error: unknown): void => expect(error).toBe(declined);

/** Each runs in a transaction. `db.manager` stands for an injected repository. */
const CALLBACKS: Record<string, (db: DataSource, own: EntityManager) => Promise<unknown>> = {
  async saves({ manager }, own) {
    await own.save(Item, { name: 'a' });
    const saved = await manager.save(Item, { name: 'b' });
    await manager.save(Item, [{ ...saved, amount: 1 }, { name: 'c' }]);
    await manager.remove(manager.create(Item, saved));
  },
  async 'a save with data'({ manager }) {
    await manager.save(Item, { name: 'a' });
    await manager.save(Item, { name: 'b' }, { data: { user: 'ada' } });
    await manager.save(Item, { name: 'c' });
  },
  async builders({ manager }) {
    await manager.insert(Item, { name: 'a' });
    await manager.update(Item, { name: 'a' }, { amount: 1 });
    await manager.delete(Item, { name: 'a' });
  },
  async 'a rollback'({ manager }) {
    await manager.save(Item, { name: 'a' });
    throw declined;
  },
  async 'nested transactions'(db, own) {
    await db.transaction(async (inner) => {
      await inner.save(Item, { name: 'a' });
      await own.transaction(() => db.manager.save(Item, { name: 'b' }));
    });
    const failing = db.transaction(async () => {
      await db.manager.save(Item, { name: 'c' });
      throw declined;
    });
    await failing.catch(ignoreDeclined);
    await db.manager.save(Item, { name: 'd' });
  },
  async 'a batch'(db) {
    const insert = db.createQueryBuilder().insert().into(Item).values({ name: 'a' });
    await (db instanceof DqliteDataSource
      ? db.batch([insert])
      : db.transaction(() => insert.execute()));
  },
};

describe.each(ENGINES)('on $name, a subscriber', (engine) => {
  const databases = databasesOn(engine);
  const options = { entities: [Item], synchronize: true };
  const oracle = new DataSource({ ...options, type: 'better-sqlite3', database: ':memory:' });
  let db: DqliteDataSource;

  beforeAll(async () => {
    db = await databases.open(options);
    await oracle.initialize();
  });
  afterAll(() => oracle.destroy());

  describe.each(Object.entries(SUBSCRIBERS))('that %s', (_, create) => {
    async function published(source: DataSource, run: () => Promise<unknown>): Promise<unknown[]> {
      const values: unknown[] = [];
      source.subscribers.splice(0);
      await source.query('DELETE FROM item');
      source.subscribers.push(create((...given) => values.push(structuredClone(given))));
      await run().catch(ignoreDeclined);
      return values;
    }

    it.each(Object.entries(CALLBACKS))('sees %s as on better-sqlite3', async (_name, callback) => {
      oracle.createQueryRunner().data = {};
      const expected = await published(oracle, () =>
        oracle.transaction((own) => callback(oracle, own)),
      );
      const work = (own: EntityManager) => callback(db, own);
      expect(await published(db, () => db.transaction(work))).toEqual(expected);
      expect(await published(db, () => db.optimisticTransaction(work))).toEqual(expected);
    });
  });

  it('sees the data of its own save() among concurrent ones', async () => {
    const users: Record<string, unknown> = {};
    let collected: unknown;
    db.subscribers.splice(
      0,
      Infinity,
      outbox(
        ({ queryRunner: { data } }, write) => {
          users[write] = data['user'];
          (data['pending'] ??= []).push(write);
        },
        ({ queryRunner: { data } }) => (collected = data['pending']),
      ),
    );
    await db.transaction(async (own) => {
      await own.save(Item, { name: 'first' });
      await Promise.all([
        db.getRepository(Item).save({ name: 'p' }, { data: { user: 'ada' } }),
        own.save(Item, [{ name: 'q' }], { data: { user: 'bob' } }),
        db.manager.save(Item, { name: 'beside' }),
      ]);
      await db.manager.save(Item, { name: 'last' });
    });
    expect(users).toEqual({ 'insert p': 'ada', 'insert q': 'bob' });
    expect(collected).toEqual(['insert first', 'insert beside', 'insert last']);
  });

  it('never sees the data of another transaction', async () => {
    const seen: unknown[] = [];
    db.subscribers.splice(
      0,
      Infinity,
      outbox(
        ({ queryRunner: { data } }, write) => (data['pending'] ??= []).push(write),
        ({ queryRunner: { data } }, end) => end === 'commit' && seen.push(data['pending']),
      ),
    );
    const save = async (name: string): Promise<void> => {
      await db.manager.save(Item, { name });
      if (name === 'x') throw declined;
    };
    await Promise.allSettled(['x', 'y', 'z'].map((name) => db.transaction(() => save(name))));
    expect(seen.toSorted()).toEqual([['insert y'], ['insert z']]);
  });
});
