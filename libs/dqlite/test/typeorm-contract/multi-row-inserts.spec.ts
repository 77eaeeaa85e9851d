/** Contract: an insert of several rows has the effects and the errors of TypeORM's one statement on better-sqlite3. */
import { DataSource, type EntityManager, EntitySchema, type ObjectLiteral } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const Node = new EntitySchema<ObjectLiteral>({
  name: 'node',
  columns: {
    id: { type: 'integer', primary: true, generated: true },
    name: { type: 'text' },
    parent: { type: 'integer', nullable: true },
    label: { type: 'text', default: '' },
  },
});

const table = (key = 'integer PRIMARY KEY AUTOINCREMENT', unique = 'UNIQUE') =>
  `CREATE TABLE node (id ${key}, name text ${unique}, parent integer REFERENCES node, label text DEFAULT '')`;
const LABELLING = `CREATE TRIGGER labelling AFTER INSERT ON node
  BEGIN UPDATE node SET label = 'No. ' || new.id WHERE id = new.id; END`;

const SCHEMAS: Record<string, string[]> = {
  'no trigger': [table()],
  'a trigger that updates the row': [table('integer PRIMARY KEY'), LABELLING],
  'a trigger that adds rows': [
    table(),
    `CREATE TRIGGER copying AFTER INSERT ON node WHEN new.name = 'a'
      BEGIN INSERT INTO node (name) VALUES ('copy'); END`,
  ],
  'a conflict clause': [table(undefined, 'UNIQUE ON CONFLICT IGNORE')],
};

const count = () => '(SELECT count(*) FROM node)';

/** The table already has the ids 1 and 20. */
const ROWS: Record<string, ObjectLiteral[]> = {
  'a reference to a later key': [{ parent: 50 }, { id: 50 }, { parent: 7 }, { id: 7 }, {}],
  'a reference to a later generated id': [{ id: 5, parent: 30 }, { id: 29 }, {}],
  'a cycle of explicit keys': [
    { id: 5, parent: 6 },
    { id: 6, parent: 5 },
  ],
  'a missing parent': [{ parent: 51 }, { id: 50 }],
  'a key that was just generated': [{}, { id: 21 }],
  'subqueries of its own table': [{ label: count }, { id: 50, label: count }, { label: count }],
};

type Write = (manager: EntityManager, rows: ObjectLiteral[]) => Promise<unknown>;

const insert: Write = (manager, rows) => manager.insert(Node, rows);

/** The first statement must take effect once. */
const batch: Write = (manager, rows) => {
  const { dataSource } = manager;
  const sql = "UPDATE node SET label = label || '+'";
  const builder = manager.createQueryBuilder().insert().into(Node).values(rows);
  if (dataSource instanceof DqliteDataSource) return dataSource.batch([{ sql }, builder]);
  return manager.transaction((it) => it.query(sql).then(() => it.insert(Node, rows)));
};

const WRITES: Record<string, Write> = {
  insert,
  save: (manager, rows) => manager.save(Node, rows),
  transaction: (manager, rows) => manager.transaction((it) => it.insert(Node, rows)),
  upsert: (manager, rows) => manager.upsert(Node, rows, ['id']),
  batch,
  'batch in a transaction': (manager, rows) => manager.transaction((it) => batch(it, rows)),
  optimisticTransaction({ dataSource }, rows) {
    if (!(dataSource instanceof DqliteDataSource)) return insert(dataSource.manager, rows);
    return dataSource.optimisticTransaction(async (it, writes) => {
      writes.add(it.createQueryBuilder().insert().into(Node).values(rows));
    });
  },
};

async function outcome(db: DataSource, write: Write, values: readonly ObjectLiteral[]) {
  await db.query('DELETE FROM node');
  await db.query('DELETE FROM sqlite_sequence');
  await db.query("INSERT INTO node (id, name) VALUES (1, 'first'), (20, 'last')");
  const rows = values.map((row, at): ObjectLiteral => ({ ...row, name: 'abcde'[at] }));
  const error = await write(db.manager, rows).then(
    () => undefined,
    (thrown: unknown) => /\w+ constraint failed/.exec(String(thrown))?.[0] ?? String(thrown),
  );
  const stored: ObjectLiteral[] = await db.query('SELECT * FROM node');
  return { rows, error, stored };
}

describe.each(ENGINES)('an insert of several rows on $name', (engine) => {
  const databases = databasesOn(engine);

  it.each(Object.entries(SCHEMAS))('is one statement for a table with %s', async (_, schema) => {
    const db = await databases.open({ entities: [Node], synchronize: false });
    const reference = new DataSource({
      type: 'better-sqlite3',
      database: ':memory:',
      entities: [Node],
    });
    await reference.initialize();
    onTestFinished(() => reference.destroy());
    for (const sql of [...schema, 'CREATE TABLE counted (id integer PRIMARY KEY AUTOINCREMENT)'])
      await Promise.all([db.query(sql), reference.query(sql)]);

    for (const [method, write] of Object.entries(WRITES)) {
      for (const [name, values] of Object.entries(ROWS)) {
        // On better-sqlite3, save() sends a statement for each entity.
        const original = method === 'save' ? insert : write;
        const { rows: _rows, ...expected } = await outcome(reference, original, values);
        const { rows, ...actual } = await outcome(db, write, values);

        expect.soft(actual, `${method} with ${name}`).toEqual(expected);
        if (actual.error !== undefined) continue;
        // An upsert may write two entities to one row.
        const own = rows.filter((row) => actual.stored.some((it) => it['name'] === row['name']));
        expect
          .soft(actual.stored, `${method} with ${name}`)
          .toEqual(expect.arrayContaining(own.map((row) => ({ parent: null, ...row }))));
      }
    }
  });

  it('accepts a reference to a later key that is an expression', async () => {
    const db = await databases.open({ entities: [Node], synchronize: false });
    await db.query(table());

    const { identifiers } = await db.manager.insert(Node, [
      { name: 'a', parent: 6 },
      { name: 'b', id: () => '2 * 3' },
      { name: 'c' },
    ]);

    expect(identifiers).toEqual([{ id: 1 }, { id: 6 }, { id: 7 }]);
  });

  it('reports no id of another row if SQLite generates random ids', async () => {
    const db = await databases.open({ entities: [Node], synchronize: false });
    await db.query(table('integer PRIMARY KEY'));
    await db.query('INSERT INTO node (id) VALUES (9223372036854775807)');

    const { identifiers } = await db.manager.insert(Node, [{ name: 'a' }, { name: 'b' }]);

    expect(identifiers).toEqual([undefined, undefined]);
  });
});
