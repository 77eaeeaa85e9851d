/** The check of expand() on the schemas that TypeORM really produces, inside a transaction of each engine. */
import { EntitySchema, TableColumn, type EntitySchemaOptions, type QueryRunner } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { databasesOn, ENGINES } from '../../libs/dqlite/test/typeorm-contract/engines.fixture.js';
import { breakingChanges } from '../../libs/microcluster/src/database/migrations/expand-check/breaking-changes.js';
import { describeChange } from '../../libs/microcluster/src/database/migrations/expand-check/constraint-changes.js';
import { readSchemaSnapshot } from '../../libs/microcluster/src/database/migrations/expand-check/schema-snapshot.js';

type Change = Partial<EntitySchemaOptions<Record<string, unknown>>>;

const id = { type: 'integer', primary: true, generated: true } as const;

function entities({ columns, relations, ...rest }: Change = {}): EntitySchema[] {
  const notes = new EntitySchema({
    name: 'notes',
    columns: {
      id,
      text: { type: 'varchar', length: 10, collation: 'NOCASE' },
      slug: { type: 'text', unique: true, nullable: true },
      state: { type: 'simple-enum', enum: ['open', 'done'], default: 'open' },
      created: { type: 'datetime', createDate: true },
      ...columns,
    },
    relations: { author: { type: 'many-to-one', target: 'users' }, ...relations },
    indices: [{ columns: ['state'] }],
    checks: [{ expression: `"text" <> ''` }],
    ...rest,
  });
  return [notes, new EntitySchema({ name: 'users', columns: { id } })];
}

async function changesOf(runner: QueryRunner, migrate: () => Promise<void>): Promise<string[]> {
  try {
    await runner.beforeMigration();
    return await runner.manager.transaction(async () => {
      const before = await readSchemaSnapshot(runner);
      await migrate();
      return breakingChanges(before, await readSchemaSnapshot(runner)).map(describeChange);
    });
  } finally {
    await runner.release();
  }
}

describe.each(ENGINES)('on $name', (engine) => {
  const databases = databasesOn(engine);

  async function generate(change: Change) {
    const database = databases.fresh();
    const old = await databases.open({ database, entities: entities() });
    const next = await databases.open({ database, entities: entities(change), synchronize: false });
    const { upQueries } = await next.driver.createSchemaBuilder().log();
    expect(upQueries).not.toEqual([]);
    const runner = next.createQueryRunner();
    const changes = await changesOf(runner, async () => {
      for (const { query, parameters } of upQueries) await runner.query(query, parameters);
    });
    return { old, changes };
  }

  it.each<Change>([
    {
      columns: {
        due: { type: 'datetime', nullable: true },
        pinned: { type: 'boolean', default: false },
        updated: { type: 'datetime', updateDate: true },
        token: { type: 'uuid', default: () => 'gen_random_uuid()' },
        level: { type: 'simple-enum', enum: [1, 2], default: 1 },
        code: { type: 'text', nullable: true, unique: true },
      },
    },
    { columns: { text: { type: 'text', nullable: true, collation: 'NOCASE' } } },
    { columns: { state: { type: 'simple-enum', enum: ['open', 'done', 'new'], default: 'new' } } },
    {
      relations: {
        editor: { type: 'one-to-one', target: 'users', joinColumn: true, onDelete: 'SET NULL' },
      },
    },
    { relations: { readers: { type: 'many-to-many', target: 'users', joinTable: true } } },
  ])('accepts a generated migration on which the old entities work: %j', async (change) => {
    const { old, changes } = await generate(change);

    expect(changes).toEqual([]);
    const author = await old.manager.save('users', {});
    const notes = await old.manager.save('notes', [{ text: 'a', author }, { text: 'a' }]);
    await old.manager.remove('notes', notes);
    await old.manager.remove('users', author);
  });

  it.each<[Change, string]>([
    [{ columns: { due: { type: 'text' } } }, '"notes"."due", which is NOT NULL'],
    [{ uniques: [{ columns: ['text'] }] }, 'unique constraint "notes" ("text")'],
    [
      { relations: { editor: { type: 'many-to-one', target: 'users' } } },
      'blocks deletes from "users"',
    ],
  ])('rejects the generated migration for %j', async (change, message) => {
    expect((await generate(change)).changes).toEqual([expect.stringContaining(message)]);
  });

  it('reports nothing for addColumn() on a table that was created with plain SQL', async () => {
    const runner = (await databases.open({ entities: [] })).createQueryRunner();
    await runner.query('CREATE TABLE users (id INTEGER PRIMARY KEY)');
    await runner.query(`CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, slug TEXT NOT NULL UNIQUE,
      done BOOLEAN DEFAULT FALSE, created DATETIME DEFAULT CURRENT_TIMESTAMP, day DATE, seen TIMESTAMP,
      price DECIMAL(10, 2) DEFAULT -1.5, author INT REFERENCES users (id) ON DELETE CASCADE)`);
    await runner.query('CREATE INDEX by_day ON notes(day ASC, done) WHERE done = 0');
    await runner.query('CREATE TRIGGER audit AFTER INSERT ON notes BEGIN SELECT 1; END');
    const due = new TableColumn({ name: 'due', type: 'text', isNullable: true });

    const changes = await changesOf(runner, () => runner.addColumn('notes', due));

    expect(changes).toEqual([]);
  });
});
