/** By default, a leader without a quorum decides no outcome. It still answers at the level `leader`. */
import { EntitySchema } from 'typeorm';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startCluster } from '../../src/client/node.fixture.js';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import { databaseErrorOf } from '../../src/errors/index.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';

const Item = new EntitySchema({
  name: 'item',
  columns: {
    id: { type: Number, primary: true },
    state: { type: String, unique: true },
    count: { type: Number, default: 0 },
  },
});

class Rejected extends Error {}

const read = (manager) => manager.findOneByOrFail(Item, { id: 1 });
const reject = async (manager) => {
  throw new Rejected((await read(manager)).state);
};
const duplicate = (manager) => manager.insert(Item, { id: 2, state: 'old' });
const nothing = (db) => db.createQueryBuilder().delete().from(Item).where({ id: 9 });

async function onRunner(db, work) {
  const runner = db.createQueryRunner();
  try {
    return await work(runner);
  } finally {
    await runner.release();
  }
}

const CALLS = {
  'a find': (db) => read(db.manager),
  'a read of a missing table': (db) => db.query('SELECT * FROM missing'),
  'a stream': (db) => onRunner(db, async (it) => (await it.stream('SELECT 1')).toArray()),
  'a read on a connected runner': (db) =>
    onRunner(db, (it) => it.connect().then(() => read(it.manager))),
  'a delete without a match': (db) => nothing(db).execute(),
  'an update that stores the same value': (db) => db.manager.update(Item, 1, { count: 0 }),
  'a save() without changes': (db) => db.manager.save(Item, { id: 1, state: 'old' }),
  'a save() of several entities that fails': (db) =>
    db.manager.save(Item, [
      { id: 2, state: 'other' },
      { id: 3, state: 'old' },
    ]),
  'a constraint error': (db) => duplicate(db.manager),
  'a batch that changes nothing': (db) => db.batch([nothing(db), nothing(db)]),
  'a read transaction': (db) => db.readTransaction(read),
  'a transaction that reads': (db) => db.transaction(read),
  'a transaction that throws': (db) => db.transaction(reject),
  'a transaction that throws, as does a subscriber of its rollback': (db) => {
    db.subscribers.push({ beforeTransactionRollback: () => Promise.reject(new Error('failed')) });
    return db.transaction(reject);
  },
  'a transaction with a constraint error': (db) => db.transaction(duplicate),
  'a shared transaction that reads': (db) =>
    db.withOptions({ sharedCommit: true }, () => db.transaction(read)),
  'an optimistic transaction that reads': (db) => db.optimisticTransaction(read),
  'an optimistic transaction that throws': (db) => db.optimisticTransaction(reject),
  'a transaction of a runner that is released without an end': (db) =>
    onRunner(db, (it) => it.startTransaction().then(() => read(it.manager))),
};

let cluster;
const sources = {};

beforeAll(async () => {
  // The leader steps down after one or two election timeouts of 15 times this latency.
  cluster = await startCluster(3, { networkLatencyMs: 3000 });
  for (const name of Object.keys(CALLS)) {
    const engine = new DqliteEngine({ client: cluster.client() });
    const synchronize = Object.keys(sources).length === 0;
    sources[name] = await new DqliteDataSource({
      engine,
      entities: [Item],
      synchronize,
    }).initialize();
  }
  await sources['a find'].manager.insert(Item, { id: 1, state: 'old' });
  await cluster.stopFollowers();
});

afterAll(() => cluster[Symbol.asyncDispose]());

/** Whether the call has ended with a result, or with an error that the data has caused. */
async function isDecided(name, options) {
  const db = sources[name];
  try {
    await db.withOptions(options, () => CALLS[name](db));
    return true;
  } catch (error) {
    if (error instanceof Rejected) return true;
    const code = databaseErrorOf(error)?.code;
    if (code === 'SQL' || code === 'CONSTRAINT') return true;
    if (code === 'TIMEOUT' || code === 'READS_UNCONFIRMED') return false;
    throw error;
  }
}

it('decides every outcome at the level `leader`', async () => {
  const undecided = [];

  for (const name of Object.keys(CALLS))
    if (!(await isDecided(name, { consistency: 'leader' }))) undecided.push(name);

  expect(undecided).toEqual([]);
});

it.each([undefined, 'linearizable', 'local'])(
  'decides none at the level %s',
  async (consistency) => {
    const names = Object.keys(CALLS);

    const outcomes = await Promise.all(
      names.map((name) => isDecided(name, { consistency, deadlineMs: 1000 })),
    );

    expect(names.filter((_, at) => outcomes[at])).toEqual([]);
  },
);
