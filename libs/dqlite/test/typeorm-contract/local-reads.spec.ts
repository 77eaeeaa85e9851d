/** Contract: which statements reach the engine at the level `local`. */
import { EntitySchema, MigrationExecutor, TableColumn } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const Item = new EntitySchema({
  name: 'item',
  columns: {
    id: { type: Number, primary: true, generated: true },
    name: { type: String },
    deleted: { type: Date, deleteDate: true },
    version: { type: Number, version: true },
  },
});

class Read1700000000000 {
  up = (runner) => runner.query('SELECT * FROM item');
  down = this.up;
}

const LOCAL = { consistency: 'local', maxStalenessMs: 60_000 } as const;

/** Records the level and the bound of each read and deferred transaction on an engine and its connections. */
function recording(executor, levels: Set<string>) {
  return new Proxy(executor, {
    get(target, name) {
      if (typeof target[name] !== 'function') return target[name];
      if (name === 'acquire')
        return async (options) => recording(await target.acquire(options), levels);
      return (...args) => {
        if (typeof args[0] === 'string' && /^\s*(?:SELECT|deferred)/.test(args[0])) {
          const { consistency = 'linearizable', maxStalenessMs } = args.at(-1);
          levels.add(`${consistency} ${maxStalenessMs}`);
        }
        return target[name](...args);
      };
    },
  });
}

async function onRunner(db, work) {
  const runner = db.createQueryRunner();
  return work(runner).finally(() => runner.release());
}

const find = (db) => db.manager.find(Item);
const stream = (db) => db.createQueryBuilder(Item, 'item').stream();

const OPTIMISTIC = { where: { id: 1 }, lock: { mode: 'optimistic', version: 1 } };

const READS = {
  'find()': find,
  'query()': (db) => db.query('SELECT * FROM item'),
  'a stream': async (db) => (await stream(db)).toArray(),
  'a read transaction': (db) => db.readTransaction((manager) => manager.find(Item)),
  'retrying()': (db) => db.retrying(() => find(db)),
  'a connected query runner': (db) =>
    onRunner(db, (runner) => runner.connect().then(() => find(runner))),
};

const WRITES = {
  'save()': (db) => db.manager.save(Item, { id: 1, name: 'b' }),
  'save() on a query runner': (db) =>
    onRunner(db, ({ manager }) => manager.save(Item, { id: 1, name: 'b' })),
  'remove()': (db) => db.manager.remove(Item, { id: 1 }),
  'softRemove()': (db) => db.manager.softRemove(Item, { id: 1 }),
  'insert() of several rows': (db) => db.manager.insert(Item, [{ name: 'b' }, { name: 'c' }]),
  'preload()': (db) => db.getRepository(Item).preload({ id: 1, name: 'b' }),
  'preload() on a query runner': (db) =>
    onRunner(db, ({ manager }) => manager.preload(Item, { id: 1 })),
  'an optimistic lock': (db) => db.manager.findOneOrFail(Item, OPTIMISTIC),
  'an optimistic lock on a query runner': (db) =>
    onRunner(db, (runner) =>
      db.createQueryBuilder(Item, 'item', runner).setLock('optimistic', 1).getOne(),
    ),
  'the subscriber of a write': async (db) => {
    db.subscribers.push({ beforeInsert: find, beforeUpdate: find, beforeRemove: find });
    await db.manager.insert(Item, { name: 'b' });
    await db.manager.update(Item, 1, { name: 'c' });
    await db.manager.delete(Item, 1);
  },
  'a transaction': (db) => db.transaction('READ UNCOMMITTED', (manager) => manager.find(Item)),
  'a joined transaction': (db) => db.transaction(() => find(db)),
  'BEGIN DEFERRED': (db) =>
    onRunner(db, async (runner) => {
      await runner.query('BEGIN DEFERRED');
      await runner.query('DELETE FROM item');
    }),
  'synchronize()': (db) => db.synchronize(true),
  migrations: (db) => db.runMigrations({ transaction: 'none' }).then(() => db.undoLastMigration()),
  'the list of pending migrations': (db) => new MigrationExecutor(db).getPendingMigrations(),
  'a table rebuild': (db) =>
    onRunner(db, (runner) =>
      runner.addColumn('item', new TableColumn({ name: 'n', type: 'text', isNullable: true })),
    ),
};

describe.each(ENGINES)('local reads on $name', (engineCase) => {
  const databases = databasesOn(engineCase);

  async function levelsOf(defaults, work) {
    const levels = new Set<string>();
    const engine = recording(databases.engine(databases.fresh()), levels);
    const db = new DqliteDataSource({
      engine,
      entities: [Item],
      migrations: [Read1700000000000],
      synchronize: true,
      ...defaults,
    });
    await db.initialize();
    onTestFinished(() => db.destroy());
    await db.manager.insert(Item, { name: 'a' });
    levels.clear();
    await work(db);
    return [...levels];
  }

  describe.each([
    ['the default', (work) => levelsOf(LOCAL, work)],
    ['a scope', (work) => levelsOf({}, (db) => db.withOptions(LOCAL, () => work(db)))],
  ])('as %s', (_, levels) => {
    it.each(Object.keys(READS))('apply to %s', async (name) => {
      expect(await levels(async (db) => expect(await READS[name](db)).toHaveLength(1))).toEqual([
        'local 60000',
      ]);
    });

    it.each(Object.keys(WRITES))('do not apply to %s', async (name) => {
      expect(await levels(WRITES[name])).toEqual(['linearizable 60000']);
    });
  });

  it.each([
    [{ maxStalenessMs: 0 }, 'local 0'],
    [{ consistency: 'linearizable' }, 'linearizable 60000'],
  ])('let %o override the default', async (options, level) => {
    expect(await levelsOf(LOCAL, (db) => db.withOptions(options, () => find(db)))).toEqual([level]);
  });

  it('apply to a stream that is read after its scope has ended', async () => {
    const read = async (db) => (await db.withOptions(LOCAL, () => stream(db))).toArray();
    expect(await levelsOf({}, read)).toEqual(['local 60000']);
  });

  it.each([
    { consistency: 'Local' },
    { maxStalenessMs: -1 },
    { maxStalenessMs: NaN },
    { maxStalenessMs: '5' },
  ])('reject %o', async (options) => {
    const message = `Invalid ${Object.keys(options)[0]}`;
    await expect(levelsOf(options, find)).rejects.toThrow(message);
    await expect(levelsOf({}, (db) => db.withOptions(options, () => 1))).rejects.toThrow(message);
  });
});
