/** Contract: a statement that waits keeps the values that it had when the caller passed it. */
/* oxlint-disable vitest/expect-expect -- expectUnaffected() has the assertions */
import { type EntityManager, EntitySchema, In, LessThan } from 'typeorm';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { BatchStatement, DqliteDataSource } from '../../src/index.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { statsOf, subscribe } from './optimistic.fixture.js';

/** A mutable value whose state no copy can see. */
class Money {
  #cents: number;

  constructor(cents: number) {
    this.#cents = cents;
  }

  add(cents: number): void {
    this.#cents += cents;
  }

  get cents(): number {
    return this.#cents;
  }
}

const nullable = true;
const Size = new EntitySchema({ name: 'size', columns: { width: { type: Number, nullable } } });
const Doc = new EntitySchema({
  name: 'doc',
  columns: {
    id: { type: Number, primary: true, generated: true },
    title: { type: String, nullable },
    time: { type: Date, nullable },
    bytes: { type: 'blob', nullable },
    json: { type: 'simple-json', nullable },
    price: { type: Number, nullable, transformer: { to: (it) => it?.cents, from: (it) => it } },
    tags: {
      type: String,
      nullable,
      transformer: { to: (it) => it && [...it].join(), from: (it) => it },
    },
  },
  embeddeds: { size: { schema: Size } },
  relations: { folder: { type: 'many-to-one', target: 'folder' } },
});
const Folder = new EntitySchema({
  name: 'folder',
  columns: { id: { type: String, primary: true, generated: 'uuid' }, name: { type: String } },
});

type Add = (statement: BatchStatement) => void;
/** Adds statements, and returns the function that changes their values. */
type Scenario = (manager: EntityManager, add: Add) => () => unknown;

const insert = (manager: EntityManager, values: object, target: unknown = Doc) =>
  manager.createQueryBuilder().insert().into(target).values(values);
const update = (manager: EntityManager, values: object = { title: 'updated' }) =>
  manager.createQueryBuilder().update(Doc).set(values);
const select = (manager: EntityManager) => manager.createQueryBuilder(Doc, 'd');

const COLUMNS: Record<string, [create: () => object, change: (values) => unknown]> = {
  'a string': [() => ({ title: 'a' }), (it) => (it.title = 'b')],
  'a missing property': [() => ({ title: 'a' }), (it) => (it.bytes = Buffer.from('b'))],
  'a deleted property': [() => ({ title: 'a' }), (it) => delete it.title],
  'a date': [() => ({ time: new Date(5000) }), (it) => it.time.setTime(0)],
  'a Buffer': [() => ({ bytes: Buffer.from('a') }), (it) => it.bytes.fill(0)],
  'a Uint8Array': [() => ({ bytes: Uint8Array.of(1) }), (it) => it.bytes.fill(0)],
  'nested JSON': [() => ({ json: { a: [{ b: 1 }] } }), (it) => (it.json.a[0].b = 2)],
  'an array in JSON': [() => ({ json: { a: [1] } }), (it) => it.json.a.push(2)],
  'a Set': [() => ({ tags: new Set('a') }), (it) => it.tags.add('b')],
  'an embedded entity': [() => ({ size: { width: 1 } }), (it) => (it.size.width = 2)],
  'a related entity': [() => ({ folder: { id: 'x' } }), (it) => (it.folder.id = 'y')],
};

const SCENARIOS: Record<string, Scenario> = {
  ...Object.fromEntries(
    Object.entries(COLUMNS).map(([name, [create, change]]): [string, Scenario] => [
      name,
      (manager, add) => {
        const all = [create(), create(), create()];
        add(insert(manager, all.slice(0, 2)));
        add(update(manager, all[2]).where({ id: 1 }));
        return () => all.forEach(change);
      },
    ]),
  ),
  'an array of rows': (manager, add) => {
    const rows = [{ title: 'a' }, { title: 'b' }];
    add(insert(manager, rows));
    return () => (rows.length = 0);
  },
  'a row without an entity': (manager, add) => {
    const row = { title: 'a', bytes: Buffer.from('a') };
    add(manager.createQueryBuilder().insert().into('plain').values(row));
    return () => [(row.title = 'b'), row.bytes.fill(0)];
  },
  'the variable of an expression': (manager, add) => {
    let title = 'a';
    add(update(manager, { title: () => `'${title}'` }));
    return () => (title = 'b');
  },
  'a list parameter': (manager, add) => {
    const ids = [1];
    add(update(manager).where('id IN (:...ids)', { ids }));
    return () => (ids[0] = 2);
  },
  'find operators': (manager, add) => {
    const [time, bytes] = [new Date(1500), Buffer.from('one')];
    add(update(manager).where({ time: LessThan(time), bytes: In([bytes]) }));
    return () => [time.setTime(0), bytes.fill(0)];
  },
  'the parameters of SQL': (_, add) => {
    const parameters = [new Date(0), Buffer.from('a'), Uint8Array.of(1).buffer, 1];
    add({ sql: 'UPDATE doc SET time = ?, bytes = ?, title = hex(?) WHERE id = ?', parameters });
    return () => {
      parameters[0].setTime(9);
      parameters[1].fill(0);
      new Uint8Array(parameters[2]).fill(0);
      parameters[3] = 2;
    };
  },
  'the parameters of getQueryAndParameters()': (manager, add) => {
    const time = new Date(1500);
    const builder = update(manager).where('time < :time', { time });
    const [sql, parameters] = builder.getQueryAndParameters();
    add({ sql, parameters });
    return () => [time.setTime(0), parameters.fill(null)];
  },
  'a builder': (manager, add) => {
    const builder = update(manager).where('id = :id', { id: 1 });
    add(builder);
    return () => builder.set({ title: 'b' }).setParameter('id', 2).orWhere('1');
  },
  'a builder inside another': (manager, add) => {
    const ids = [1];
    const source = select(manager).select('d.title').where('d.id IN (:...ids)', { ids });
    const common = select(manager).select('d.id', 'id').where('d.id = 1');
    add(manager.createQueryBuilder().insert().into(Doc, ['title']).valuesFromSelect(source));
    add(update(manager).addCommonTableExpression(common, 'c').where('id IN c'));
    return () => [source.orWhere('1'), common.orWhere('1'), ids.push(2)];
  },
  'the columns of an upsert': (manager, add) => {
    const columns = ['title'];
    add(insert(manager, { id: 1, title: 'a' }).orUpdate(columns, ['id']));
    return () => columns.push('bytes');
  },
};

const PRIVATE_STATE: Scenario = (manager, add) => {
  const price = new Money(1);
  add(insert(manager, { price }));
  return () => price.add(1);
};

describe.each(ENGINES)('the values of a statement on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;

  const contents = () =>
    Promise.all(['doc', 'plain'].map((table) => source.query(`SELECT * FROM ${table}`)));
  async function reset(): Promise<void> {
    await source.batch(
      [
        ...['doc', 'plain', 'folder', 'sqlite_sequence'].map((table) => `DELETE FROM ${table}`),
        "INSERT INTO folder VALUES ('x', 'x'), ('y', 'y')",
        `INSERT INTO doc (title, time, bytes) VALUES ('one', '1970-01-01 00:00:01.000', x'6f6e65'), ('two', NULL, NULL)`,
      ].map((sql) => ({ sql })),
    );
  }

  beforeAll(async () => {
    source = await databases.open({ entities: [Doc, Folder] });
    await source.query('CREATE TABLE plain (title, bytes)');
  });
  beforeEach(() => {
    source.subscribers.length = 0;
    return reset();
  });

  function startBatch(scenario: Scenario): [Promise<unknown>, change: () => unknown] {
    const statements: BatchStatement[] = [];
    const change = scenario(source.manager, (it) => statements.push(it));
    return [source.batch(statements), change];
  }
  const batch = async (scenario: Scenario): Promise<void> => {
    const [running, change] = startBatch(scenario);
    change();
    await running;
  };
  const optimistic = (scenario: Scenario): Promise<unknown> =>
    source.optimisticTransaction((manager, writes) => scenario(manager, writes.add)());

  const CALLS: Record<string, (scenario: Scenario) => Promise<unknown>> = {
    'writes.add()': optimistic,
    'writes.add() in a transaction': (it) => source.transaction(() => optimistic(it)),
    'batch()': batch,
    'batch() behind an added statement': (it) =>
      source.optimisticTransaction((_, writes) => {
        writes.add({ sql: 'SELECT 1' });
        return batch(it);
      }),
    'batch() that runs as a transaction': async (scenario) => {
      let change: (() => unknown) | undefined;
      subscribe(source, {
        afterQuery: ({ query }) => void (query === 'SELECT 1' && change?.()),
      });
      const [running, changeValues] = startBatch((manager, add) => {
        add({ sql: 'SELECT 1' });
        return scenario(manager, add);
      });
      change = changeValues;
      await running;
    },
  };

  async function expectUnaffected(call: (it: Scenario) => Promise<unknown>, scenario: Scenario) {
    const initial = await contents();
    await startBatch(scenario)[0];
    const expected = await contents();
    expect(expected).not.toEqual(initial);
    await reset();
    await call(scenario);
    expect(await contents()).toEqual(expected);
  }

  describe.each(Object.entries(CALLS))('in %s', (_name, call) => {
    it.each(Object.entries({ ...SCENARIOS, 'private state': PRIVATE_STATE }))(
      'ignore a later change of %s',
      (_, scenario) => expectUnaffected(call, scenario),
    );
  });

  it.each(Object.entries(SCENARIOS))('ignore a later change of %s with listeners', (_, it) => {
    subscribe(source, { beforeInsert: () => undefined, beforeUpdate: () => undefined });
    return expectUnaffected(optimistic, it);
  });

  describe.each(['at once', 'one by one'])('that are sent %s', (mode) => {
    beforeEach(() => {
      if (mode === 'one by one') subscribe(source, { beforeInsert: () => undefined });
    });

    it('give generated ids to entities that have changed or left their array', async () => {
      const docs = [{ title: 'a' }, { title: 'b' }];
      await source.optimisticTransaction((manager, writes) => {
        const chunk = [...docs];
        writes.add(insert(manager, chunk));
        chunk.length = 0;
        docs[0].title = 'changed';
      });
      expect(docs).toMatchObject([
        { id: 3, title: 'changed' },
        { id: 4, title: 'b' },
      ]);
    });

    it('can come from one reused entity, and refer to it', async () => {
      const [folder, doc] = [{}, {}];
      await source.optimisticTransaction((manager, writes) => {
        for (const name of 'aaba') {
          writes.add(insert(manager, Object.assign(folder, { name }), Folder));
          writes.add(insert(manager, Object.assign(doc, { title: name, folder })));
        }
      });
      const rows = await source.query(
        'SELECT title || name AS names, folderId FROM doc JOIN folder f ON f.id = folderId ORDER BY doc.id',
      );
      expect(rows.map(({ names }) => names)).toEqual(['aa', 'aa', 'bb', 'aa']);
      expect(new Set(rows.map(({ folderId }) => folderId)).size).toBe(4);
      expect([doc.id, folder.id]).toEqual([6, rows[3].folderId]);
    });
  });

  it('show a listener the values of a changed entity, and keep what the listener sets', async () => {
    const doc = { name: 'a' };
    subscribe(source, { beforeInsert: ({ entity }) => void (entity.title = entity.name) });
    await source.optimisticTransaction((manager, writes) => {
      writes.add(insert(manager, doc));
      doc.name = 'b';
    });
    expect(doc).toMatchObject({ id: 3, name: 'b', title: 'a' });
  });

  it('are repeated in the check of a read, whatever the callback does with them and the rows', async () => {
    const { conflicts } = statsOf(source);
    await source.optimisticTransaction(async (manager, writes) => {
      const parameters = [Buffer.from('one'), new Date(1000)];
      const reading = manager.query(
        'SELECT bytes FROM doc WHERE bytes = ? AND time = ?',
        parameters,
      );
      parameters[0].fill(0);
      parameters[1].setTime(0);
      const rows = await reading;
      expect(rows).toEqual([{ bytes: Buffer.from('one') }]);
      rows.pop().bytes.fill(0);
      writes.add(update(manager));
    });
    expect(statsOf(source).conflicts).toBe(conflicts);
  });

  const SQL = 'INSERT INTO plain VALUES (?, ?)';
  it.each<[string, (parameters: unknown[]) => Promise<unknown>]>([
    ['query()', (it) => source.query(SQL, it)],
    [
      'query() with a subscriber',
      (it) => (subscribe(source, { beforeQuery: () => undefined }), source.query(SQL, it)),
    ],
    ["the engine's run()", (it) => source.driver.engine.run(SQL, it)],
    [
      "the engine's batch()",
      (parameters) => source.driver.engine.batch([{ sql: SQL, parameters }]),
    ],
  ])('are kept while %s waits for the write lock', async (_, write) => {
    const blocker = await source.driver.engine.acquire({ write: true });
    const parameters = ['a', Buffer.from('a')];
    const writing = write(parameters);
    parameters[0] = 'b';
    parameters[1].fill(0);
    await blocker.release();
    await writing;
    expect((await contents())[1]).toEqual([{ title: 'a', bytes: Buffer.from('a') }]);
  });
});
