/** Contract: inside a transaction, an operation that rejects stores nothing, and one that commits says so truthfully. */
import { setTimeout } from 'node:timers/promises';
import { type EntityManager, EntitySchema, type ObjectLiteral } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const id = { type: 'integer', primary: true, generated: true } as const;
const deletedAt = { type: Date, deleteDate: true } as const;
const Order = new EntitySchema<ObjectLiteral>({
  name: 'orders',
  columns: { id, name: { type: 'text', unique: true }, deletedAt },
  relations: {
    lines: { type: 'one-to-many', target: 'lines', inverseSide: 'order', cascade: true },
    tags: { type: 'many-to-many', target: 'tags', joinTable: { name: 'order_tags' } },
  },
});
const Line = new EntitySchema<ObjectLiteral>({
  name: 'lines',
  columns: { id, quantity: { type: 'integer' }, deletedAt },
  checks: [{ expression: 'quantity > 0' }],
  relations: { order: { type: 'many-to-one', target: 'orders', inverseSide: 'lines' } },
});
const Tag = new EntitySchema<ObjectLiteral>({ name: 'tags', columns: { id } });
const entities = [Order, Line, Tag];

const order = (name: string, ...quantities: number[]) => ({
  name,
  lines: quantities.map((quantity) => ({ quantity })),
});

describe.each(ENGINES)('a failed operation in a transaction on $name', (engine) => {
  const databases = databasesOn(engine);
  let db: DqliteDataSource;

  beforeEach(async () => {
    db = await databases.open({ entities });
    return () => db.destroy();
  });

  const stored = () =>
    db.query(`SELECT name, (SELECT count(*) FROM lines WHERE orderId = o.id AND deletedAt ISNULL) AS lines
      FROM orders o ORDER BY name`);

  const TRANSACTIONS: Record<string, (work: (manager: EntityManager) => Promise<void>) => unknown> =
    {
      "the callback's manager": (work) => db.transaction(work),
      'an injected manager': (work) => db.transaction(() => work(db.manager)),
      'a nested transaction': (work) => db.transaction((manager) => manager.transaction(work)),
      'an optimistic transaction': (work) => db.optimisticTransaction(work),
      async 'a query runner'(work) {
        await using runner = db.createQueryRunner();
        await runner.startTransaction();
        await work(runner.manager);
      },
    };

  it.each(Object.entries(TRANSACTIONS))('undoes only itself with %s', async (_, transaction) => {
    await transaction(async (manager) => {
      await manager.save(Order, order('a', 1));
      await expect(manager.save(Order, order('bad', 1, 0))).rejects.toThrow('CHECK');
      const chunks = manager.save(Order, [{ name: 'first' }, { name: 'a' }], { chunk: 1 });
      await expect(chunks).rejects.toThrow('UNIQUE');
      const concurrent = [order('b', 1, 2), order('worse', 0), order('c', 3)];
      const results = await Promise.allSettled(concurrent.map((it) => manager.save(Order, it)));
      expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    });

    expect(await stored()).toEqual([
      { name: 'a', lines: 1 },
      { name: 'b', lines: 2 },
      { name: 'c', lines: 1 },
    ]);
  });

  it('keeps the rows that remove() and softRemove() had already changed', async () => {
    const tag = await db.manager.save(Tag, {});
    const saved = await db.manager.save(Order, { ...order('a', 1, 2), tags: [tag] });
    for (const event of ['DELETE', 'UPDATE']) {
      await db.query(
        `CREATE TRIGGER no_${event} BEFORE ${event} ON orders BEGIN SELECT RAISE(ABORT, 'locked'); END`,
      );
    }

    await db.transaction(async (manager) => {
      await expect(manager.remove(Order, { id: saved['id'] })).rejects.toThrow('locked');
      await expect(manager.remove(Order, structuredClone(saved))).rejects.toThrow('locked');
      await expect(manager.softRemove(Order, structuredClone(saved))).rejects.toThrow('locked');
    });

    expect(await stored()).toEqual([{ name: 'a', lines: 2 }]);
    expect(await db.query('SELECT * FROM order_tags')).toHaveLength(1);
  });

  it('undoes the writes of a subscriber that throws, and reports no further transaction', async () => {
    const events: string[] = [];
    db.subscribers.push({
      async afterInsert({ entity }) {
        if (entity['name'] === undefined) return;
        await db.manager.insert(Tag, {});
        if (entity['name'] === 'bad') throw new Error('Not allowed');
      },
      afterTransactionStart: () => void events.push('start'),
      afterTransactionCommit: () => void events.push('commit'),
      afterTransactionRollback: () => void events.push('rollback'),
    });

    await db.transaction(async (manager) => {
      await manager.save(Order, { name: 'a' });
      await expect(manager.save(Order, { name: 'bad' })).rejects.toThrow('Not allowed');
    });

    expect(await stored()).toEqual([{ name: 'a', lines: 0 }]);
    expect(await db.manager.count(Tag)).toBe(1);
    expect(events).toEqual(['start', 'commit']);
  });

  it('runs the before hooks of concurrent calls at the same time', async () => {
    const { promise: bothStarted, resolve } = Promise.withResolvers<void>();
    let started = 0;
    db.subscribers.push({
      beforeInsert() {
        if (++started === 2) resolve();
        return bothStarted;
      },
    });

    await db.transaction((it) => Promise.all(['a', 'b'].map((name) => it.save(Order, { name }))));

    expect(await stored()).toHaveLength(2);
  });

  it('lets a subscriber wait for the reads of the enclosing transaction', async () => {
    let counting: Promise<void> | undefined;
    db.subscribers.push({ afterInsert: () => counting });

    await db.transaction(async (manager) => {
      // These reads start before, while and after the save() takes the connection.
      counting = (async () => {
        for (let read = 0; read < 10; read += 1) await manager.count(Tag);
      })();
      await manager.save(Order, { name: 'a' });
    });

    expect(await stored()).toHaveLength(1);
  });

  it('lets the subscribers of concurrent calls wait for the reads of each other', async () => {
    let reads: Promise<unknown> = Promise.resolve();
    const { promise: hasWritten, resolve } = Promise.withResolvers<void>();
    db.subscribers.push({
      beforeInsert({ entity, manager }) {
        return entity.name === 'b' && (reads = hasWritten.then(() => manager.count(Tag)));
      },
      afterInsert() {
        resolve();
        return reads;
      },
    });

    await db.transaction((it) => Promise.all(['b', 'a'].map((name) => it.save(Order, { name }))));

    expect(await stored()).toHaveLength(2);
  });

  it('commits a write that a subscriber has not awaited', async () => {
    const saved = Promise.withResolvers<void>();
    let insert: Promise<unknown> | undefined;
    db.subscribers.push({
      afterInsert: ({ metadata }) =>
        void (metadata.name === 'orders' && (insert = db.manager.insert(Tag, {}))),
      beforeInsert: ({ metadata }) =>
        metadata.name === 'tags' && saved.promise.then(() => setTimeout(5)),
    });

    await db.transaction((manager) =>
      manager.save(Order, { name: 'a' }).then(() => saved.resolve()),
    );

    await insert;
    expect(await db.manager.count(Tag)).toBe(1);
  });
});

describe.each(ENGINES)('a new query runner inside a transaction on $name', (engine) => {
  const databases = databasesOn(engine);

  it.each(['postgres', 'mysql'] as const)(
    'cannot start a transaction that would be independent on %s',
    async (portedFrom) => {
      const db = await databases.open({ entities, portedFrom });
      const REFUSED = /query runner.*rolled back.*manager\.transaction\(\)/;

      await db.transaction(async (manager) => {
        await using own = db.createQueryRunner();
        await expect(own.startTransaction()).rejects.toThrow(REFUSED);
        await expect(own.manager.transaction(async () => 1)).rejects.toThrow(REFUSED);

        await manager.transaction((nested) => nested.save(Order, order('a', 1)));
        await db.transaction((nested) => nested.transaction(() => db.manager.save(Tag, {})));
        await manager.queryRunner?.startTransaction();
        await manager.queryRunner?.commitTransaction();
      });

      expect([await db.manager.count(Order), await db.manager.count(Tag)]).toEqual([1, 1]);
    },
  );
});
