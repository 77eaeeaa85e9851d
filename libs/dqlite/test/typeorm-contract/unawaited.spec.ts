/** Contract: a transaction waits for the operations that its callback has started and not awaited. */
/* oxlint-disable vitest/expect-expect -- expectAsIfAwaited() has the assertions */
import { setImmediate as turn } from 'node:timers/promises';
import { type EntityManager, EntitySchema, type InsertEvent } from 'typeorm';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

class Page {
  declare id: number;
  declare name: string;
  declare parent: Page | null;
  declare children: Page[];
  declare links: Promise<Page[]>;
}

const PageSchema = new EntitySchema<Page>({
  name: 'Page',
  target: Page,
  trees: [{ type: 'materialized-path' }],
  columns: { id: { type: 'int', primary: true }, name: { type: 'text' } },
  relations: {
    parent: { type: 'many-to-one', target: 'Page', inverseSide: 'children', treeParent: true },
    children: { type: 'one-to-many', target: 'Page', inverseSide: 'parent', treeChildren: true },
    links: { type: 'many-to-many', target: 'Page', joinTable: true, lazy: true },
  },
});

/** Stands for I/O that does not use the database. */
async function otherWork(): Promise<void> {
  for (let i = 0; i < 10; i += 1) await turn();
}

const remoteCache = Object.fromEntries(
  ['connect', 'disconnect', 'synchronize', 'getFromCache', 'storeInCache'].map((name) => [
    name,
    otherWork,
  ]),
);

type Operation = (manager: EntityManager) => Promise<unknown>;
const root = { where: { id: 1 }, relations: { children: true } };
const linksOfRoot = (manager: EntityManager) =>
  manager.createQueryBuilder().relation(Page, 'links').of(1);

const READS: Record<string, Operation> = {
  findOne: (it) => it.findOne(Page, root),
  findAndCount: (it) => it.findAndCount(Page, { relations: root.relations, skip: 1, take: 1 }),
  relationQueries: (it) => it.find(Page, { ...root, relationLoadStrategy: 'query' }),
  relationIds: (it) => it.find(Page, { loadRelationIds: true }),
  cached: (it) => it.findAndCount(Page, { ...root, take: 1, cache: true }),
  preload: (it) => it.preload(Page, { id: 2, parent: { id: 1 } }),
  findTrees: (it) => it.getTreeRepository(Page).extend({}).findTrees(),
  loadMany: (it) => linksOfRoot(it).loadMany(),
  stream: async (it) => (await it.createQueryBuilder(Page, 'p').stream()).toArray(),
};
const WRITES: Record<string, Operation> = {
  save: (it) => it.save(Page, { id: 4, name: 'new', parent: { id: 1 } }),
  insert: (it) => it.insert(Page, { id: 4, name: 'new' }),
  update: (it) => it.update(Page, 3, { name: 'new' }),
  remove: (it) => it.remove(it.create(Page, { id: 3 })),
  addAndRemove: (it) => linksOfRoot(it).addAndRemove(3, 2),
};

describe.each(ENGINES)('work that is not awaited on $name', (engine) => {
  const databases = databasesOn(engine);
  const declined = new Error('declined');
  let db: DqliteDataSource;

  const clear = () => db.query('DELETE FROM page');
  const contents = () => db.manager.find(Page, { loadRelationIds: true });
  async function fill(): Promise<void> {
    await db.query(`INSERT INTO page (id, name, parentId, mpath)
      VALUES (1, 'a', NULL, '1.'), (2, 'b', 1, '1.2.'), (3, 'c', 1, '1.3.')`);
    await linksOfRoot(db.manager).add(2);
  }

  beforeAll(async () => {
    const cache = { provider: () => remoteCache };
    db = await databases.open({ entities: [PageSchema], cache, deadlineMs: 5_000 });
  });

  beforeEach(async () => {
    db.subscribers.splice(0);
    await clear();
  });

  /** The result of `operation` in a transaction that has inserted the rows, and the rows afterwards. */
  async function outcome(operation: Operation, end: string, isAwaited: boolean): Promise<unknown> {
    await clear();
    let result: Promise<unknown> | undefined;
    const work = async (manager: EntityManager): Promise<void> => {
      await fill();
      result = operation(manager);
      await (isAwaited ? result : void result.catch(() => undefined));
      if (end.endsWith('rollback')) throw declined;
    };
    const run = () => db.transaction(work).catch((error) => expect(error).toBe(declined));
    await (end.startsWith('nested') ? db.transaction(run) : run());
    return [await result, await contents()];
  }

  async function expectAsIfAwaited(
    operation: Operation,
    ends = ['commit', 'rollback', 'nested commit', 'nested rollback'],
  ): Promise<void> {
    for (const end of ends) {
      const expected = await outcome(operation, end, true);
      expect([end, await outcome(operation, end, false)]).toEqual([end, expected]);
    }
  }

  describe.each(['without', 'with'])('%s slow subscribers', (subscribers) => {
    beforeEach(() => {
      if (subscribers === 'without') return;
      const events = ['afterLoad', 'beforeInsert', 'beforeUpdate', 'beforeRemove', 'afterQuery'];
      db.subscribers.push(Object.fromEntries(events.map((event) => [event, otherWork])));
    });
    const operations = Object.entries({ ...READS, ...WRITES });

    it.each(operations)("completes %s of the transaction's manager", (_, operation) =>
      expectAsIfAwaited(operation),
    );

    it.each(operations)('completes %s of an injected manager', (_, operation) =>
      expectAsIfAwaited(() => operation(db.manager)),
    );

    it.each(Object.entries(READS))('completes %s in a read transaction', async (_, read) => {
      await fill();
      const [result] = await db.readTransaction(async (manager) => [read(manager)]);
      expect(await result).toEqual(await read(db.manager));
    });
  });

  const listener: Operation = async (manager) => {
    await manager.count(Page);
    const page = await manager.findOneByOrFail(Page, { id: 1 });
    await manager.update(Page, 1, { name: `${(await page.links).length} link` });
  };

  it("completes consecutive queries of the transaction's manager", () =>
    expectAsIfAwaited(async (manager) => {
      for (let i = 0; i < 50; i += 1) await Promise.resolve();
      await listener(manager);
    }));

  it('lets the later queries of an injected manager see the committed rows', () =>
    expectAsIfAwaited(() => listener(db.manager), ['commit', 'nested commit']));

  it('does not wait for a background loop that uses an injected manager', async () => {
    const committed = new AbortController();
    const poll = async (): Promise<void> => {
      while (!committed.signal.aborted) await db.manager.count(Page);
    };
    const [loop] = await db.transaction(async () => [poll()]);
    committed.abort();
    await expect(loop).resolves.toBeUndefined();
  });

  it('rolls back if the caller aborts the wait for a subscriber', async () => {
    const cancel = new AbortController();
    db.subscribers.push({ afterLoad: () => new Promise(() => setImmediate(() => cancel.abort())) });
    const attempt = db.withOptions({ signal: cancel.signal }, () =>
      db.transaction(async (manager) => {
        await fill();
        void manager.find(Page);
      }),
    );
    await expect(attempt).rejects.toMatchObject({ driverError: { code: 'ABORTED' } });
    expect(await db.manager.count(Page)).toBe(0);
  });

  it('lets a subscriber commit the transaction that it runs in', async () => {
    db.subscribers.push({
      async afterInsert({ queryRunner }: InsertEvent<Page>): Promise<void> {
        await queryRunner.commitTransaction();
        await queryRunner.startTransaction();
      },
    });
    await db.transaction((manager) => manager.insert(Page, { id: 1, name: 'a' }));
    expect(await db.manager.count(Page)).toBe(1);
  });
});
