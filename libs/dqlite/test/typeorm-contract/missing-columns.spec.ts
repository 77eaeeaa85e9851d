/** Contract: generated SQL fails on a column that does not exist. */
import { beforeAll, describe, expect, it } from 'vitest';
import {
  EntitySchema,
  IsNull,
  Not,
  type ObjectLiteral,
  type QueryRunner,
  type Repository,
  Table,
  TableCheck,
  TableColumn,
  TableIndex,
  TableUnique,
} from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const NO_SUCH_COLUMN = /no such column: (?:\w+\.)?gone/;

const id = { type: Number, primary: true } as const;

/** The table lacks `gone`, and the junction table lacks `noteId`. */
const Note = new EntitySchema<ObjectLiteral>({
  name: 'note',
  columns: {
    id,
    title: { type: 'text', nullable: true },
    gone: { type: 'integer', nullable: true, insert: false },
    deletedAt: { type: Date, deleteDate: true },
  },
  relations: { tags: { type: 'many-to-many', target: 'tag', joinTable: { name: 'note_tag' } } },
});
const Tag = new EntitySchema<ObjectLiteral>({ name: 'tag', columns: { id } });
/** The table lacks `gone`, which only the read after a write names. */
const Total = new EntitySchema<ObjectLiteral>({
  name: 'total',
  columns: {
    id,
    amount: { type: Number },
    gone: { type: Number, asExpression: 'amount', insert: false, select: false },
  },
});

const TREES = (['closure-table', 'nested-set', 'materialized-path'] as const).map((type) => {
  const name = type.replace('-', '_');
  return new EntitySchema<ObjectLiteral>({
    name,
    columns: { id },
    trees: [{ type }],
    relations: {
      parent: { type: 'many-to-one', target: name, treeParent: true, inverseSide: 'children' },
      children: { type: 'one-to-many', target: name, treeChildren: true, inverseSide: 'parent' },
    },
  });
});

const SETUP = [
  'CREATE TABLE "note" ("id" integer PRIMARY KEY, "title" text, "deletedAt" text)',
  "INSERT INTO note VALUES (1, 'a', NULL), (2, 'note', NULL)",
  'CREATE TABLE tag (id integer PRIMARY KEY)',
  'CREATE TABLE note_tag (tagId integer)',
  'CREATE TABLE total (id integer PRIMARY KEY, amount integer)',
  'INSERT INTO total VALUES (1, 1)',
  'CREATE TABLE "temporary_note" ("id" integer PRIMARY KEY, "gone" text)',
  'CREATE TABLE closure_table (id integer PRIMARY KEY, parentId integer)',
  'CREATE TABLE closure_table_closure (id_ancestor integer)',
  'CREATE TABLE nested_set (id integer PRIMARY KEY, parentId integer, nsleft integer)',
  'CREATE TABLE materialized_path (id integer PRIMARY KEY, parentId integer)',
  ...TREES.map(
    ({ options }) => `INSERT INTO ${options.name} (id, parentId) VALUES (1, NULL), (2, 1)`,
  ),
];

type Notes = Repository<ObjectLiteral>;
const where = { gone: Not(IsNull()) };

const CALLS: Record<string, (notes: Notes) => Promise<unknown>> = {
  find: (notes) => notes.find(),
  count: (notes) => notes.countBy(where),
  sum: (notes) => notes.sum('gone'),
  order: (notes) => notes.find({ select: { id: true }, order: { gone: 'ASC' } }),
  update: (notes) => notes.update(where, { title: 'b' }),
  'update from the column': (notes) => notes.update(1, { title: () => '"gone"' }),
  increment: (notes) => notes.increment({ id: 1 }, 'gone', 1),
  delete: (notes) => notes.delete(where),
  'delete by a fragment': (notes) =>
    notes.createQueryBuilder().delete().where('gone > 0').execute(),
  softDelete: (notes) => notes.softDelete(where),
  restore: (notes) => notes.restore(where),
  upsert: (notes) => notes.upsert({ id: 1, title: 'b' }, ['gone']),
  'read after an insert': (notes) => notes.manager.insert(Total, { id: 2, amount: 2 }),
  'read after an update': (notes) => notes.manager.save(Total, { id: 1, amount: 2 }),
};

const RETURNING_CALLS: typeof CALLS = {
  insert: (notes) =>
    notes.createQueryBuilder().insert().values({ id: 3 }).returning(['gone']).execute(),
  update: (notes) =>
    notes.createQueryBuilder().update().set({ title: 'b' }).returning(['gone']).execute(),
  delete: (notes) => notes.createQueryBuilder().delete().returning(['gone']).execute(),
};

const SCHEMA_CALLS: Record<string, (runner: QueryRunner) => Promise<unknown>> = {
  index: (runner) => runner.createIndex('note', new TableIndex({ columnNames: ['id', 'gone'] })),
  'partial index': (runner) =>
    runner.createIndex('note', new TableIndex({ columnNames: ['id'], where: '"gone" IS NULL' })),
  check: (runner) =>
    runner.createTable(
      new Table({
        name: 'checked',
        columns: [{ name: 'id', type: 'integer' }],
        checks: [new TableCheck({ expression: '"id" > 0 AND length("gone") BETWEEN 1 AND 9' })],
      }),
    ),
  'unique constraint': (runner) =>
    runner.createUniqueConstraint('tag', new TableUnique({ columnNames: ['gone'] })),
  'computed column': (runner) =>
    runner.addColumn(
      'tag',
      new TableColumn({ name: 'n', type: 'text', asExpression: '"gone" + 1' }),
    ),
  'copy of a rebuild': (runner) =>
    runner.query('INSERT INTO "temporary_note"("id", "gone") SELECT "id", "gone" FROM "note"'),
  'formatted copy of a rebuild': (runner) =>
    runner.query(
      '\n INSERT INTO "temporary_note"(\n "id",\n "gone"\n )\n SELECT "id",\n "gone"\n FROM "note"\n ',
    ),
};

describe.each(ENGINES)('a missing column on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;
  let notes: Notes;

  beforeAll(async () => {
    dataSource = await databases.open({
      entities: [Note, Tag, Total, ...TREES],
      synchronize: false,
    });
    await dataSource.transaction(async (manager) => {
      for (const statement of SETUP) await manager.query(statement);
    });
    notes = dataSource.getRepository(Note);
  });

  it.each(Object.entries(CALLS))('fails %s', async (_, call) => {
    await expect(call(notes)).rejects.toThrow(NO_SUCH_COLUMN);
    expect(await dataSource.query('SELECT * FROM note')).toEqual([
      { id: 1, title: 'a', deletedAt: null },
      { id: 2, title: 'note', deletedAt: null },
    ]);
  });

  it.each(Object.entries(RETURNING_CALLS))('fails RETURNING of %s', (_, call) =>
    expect(call(notes)).rejects.toThrow(NO_SUCH_COLUMN),
  );

  it.each(Object.entries(SCHEMA_CALLS))('fails the schema statement for: %s', async (_, call) => {
    const runner = dataSource.createQueryRunner();
    await expect(call(runner).finally(() => runner.release())).rejects.toThrow(NO_SUCH_COLUMN);
  });

  it('fails the removal of a relation', async () => {
    const tags = notes.createQueryBuilder().relation('tags').of(1);
    await expect(tags.remove(1)).rejects.toThrow('no such column: noteId');
  });

  it.each(TREES)('fails on the tree $options.name', async (schema) => {
    const tree = dataSource.getTreeRepository(schema);
    await expect(tree.findDescendants({ id: 1 })).rejects.toThrow('no such column');
    await expect(tree.save({ id: 2, parent: null })).rejects.toThrow(/no such column|no column/);
  });

  it('shows the statement as TypeORM wrote it', async () => {
    const builder = notes.createQueryBuilder().delete().where(where);
    const sql = 'DELETE FROM "note" WHERE NOT("gone" IS NULL)';
    expect(builder.getSql()).toBe(sql);
    await expect(builder.execute()).rejects.toMatchObject({ query: sql });
  });
});
