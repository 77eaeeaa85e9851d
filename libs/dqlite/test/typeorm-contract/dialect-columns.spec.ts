/**
 * Contract: each PostgreSQL and MySQL column type and default is mapped or rejected, and migrations detect changes to
 * it.
 */
import { describe, expect, it } from 'vitest';
import { EntitySchema, type EntitySchemaColumnOptions, type ObjectLiteral } from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

type Options = EntitySchemaColumnOptions;

const PAST = new Date('2001-02-03T04:05:06.789Z');
const DATE = expect.any(Date);
const sql = (text: string) => (): string => text;

/** A column, and the value that its default yields. */
const DEFAULTS: readonly (readonly [Options, unknown])[] = [
  [{ type: 'timestamp', default: sql('CURRENT_TIMESTAMP') }, DATE],
  [{ type: 'timestamp', precision: 0, default: 'now()' }, DATE],
  [{ type: 'timestamp', default: sql('CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP') }, DATE],
  [{ type: 'timestamptz', default: sql("timezone('utc'::text, now())") }, DATE],
  [{ type: 'timestamptz', default: sql("('now'::text)::timestamp(6) with time zone") }, DATE],
  [{ type: 'timestamptz', default: sql("now() + interval '7 days'") }, DATE],
  [{ type: 'timestamptz', default: '2001-02-03' }, new Date('2001-02-03Z')],
  [{ type: Date, default: PAST }, PAST],
  [{ type: 'date', default: sql('now()') }, expect.stringMatching(/^\d{4}-\d\d-\d\d$/)],
  [{ type: 'timetz', default: '10:00:00+02' }, '10:00:00+02'],
  [{ type: 'uuid', default: sql('uuid_generate_v4()') }, expect.stringMatching(/^[\da-f-]{36}$/)],
  [{ type: 'boolean', default: 'false' }, false],
  [{ type: 'char', length: 4, default: sql("'a::b'::character varying") }, 'a::b'],
  [{ type: 'inet', default: sql('NULL::inet') }, null],
  [{ type: 'float8', default: 1.5 }, 1.5],
  [{ type: 'dec', precision: 5, scale: 2, default: 1.5 }, '1.50'],
  [{ type: 'longblob', default: 'a' }, Buffer.from('a')],
  [{ type: 'jsonb', default: '{}' }, {}],
  [{ type: 'jsonb', array: true, default: '{}' }, []],
  [{ type: 'jsonb', array: true, default: {} }, []],
  [{ type: 'varchar', array: true, default: {} }, []],
  [{ type: 'int', enum: [1, 2], default: 2 }, 2],
  [{ type: 'varchar', length: 5, enum: ['a'], default: 'a' }, 'a'],
  [{ type: 'text', array: true, default: '{a, "b,\\"c", NULL}' }, ['a', 'b,"c', null]],
  [{ type: String, array: true, default: sql("ARRAY['a', 'b']::text[]") }, ['a', 'b']],
  [{ type: 'int', array: true, default: sql("'{{1},{2}}'::int[]") }, [[1], [2]]],
  [{ type: 'bigint', array: true, default: '{9007199254740993}' }, ['9007199254740993']],
  [{ type: 'boolean', array: true, default: '{t,f}' }, [true, false]],
  [{ type: 'date', array: true, default: ['2001-02-03'] }, [new Date(2001, 1, 3)]],
  [{ type: 'set', enum: ['a', 'b'], default: 'b,a' }, ['a', 'b']],
];

/** Columns that TypeORM's SQLite driver also accepts, each with a value and the result that applications rely on. */
const UNCHANGED: readonly (readonly [Options, unknown, unknown])[] = [
  [{ type: 'decimal', precision: 5, scale: 2 }, '1.50', 1.5],
  [{ type: 'bigint' }, '12', 12],
  [{ type: 'simple-enum', enum: ['a', 'b'], array: true }, ['a', 'b'], ['a', 'b']],
  [{ type: 'bool', transformer: { to: Number, from: (it) => it === 1 } }, true, true],
  [{ type: 'text', array: true, transformer: { to: JSON.stringify, from: JSON.parse } }, [1], [1]],
];

function entity(columns: readonly Options[]): EntitySchema<ObjectLiteral> {
  const named = columns.map((options, at) => [`c${at}`, { nullable: true, ...options }]);
  const id = { type: Number, primary: true, generated: true } as const;
  return new EntitySchema({ name: 'item', columns: { id, ...Object.fromEntries(named) } });
}

function row(values: readonly unknown[]): ObjectLiteral {
  return Object.fromEntries(values.map((value, at) => [`c${at}`, value]));
}

async function difference({ driver }: DqliteDataSource): Promise<string[]> {
  return (await driver.createSchemaBuilder().log()).upQueries.map(({ query }) => query);
}

describe.each(ENGINES)('columns for PostgreSQL and MySQL on $name', (engine) => {
  const databases = databasesOn(engine);
  const open = (columns: readonly Options[], database = databases.fresh()) =>
    databases.open({ entities: [entity(columns)], database });

  it('translates defaults for TypeORM and for plain SQL', async () => {
    const dataSource = await open(DEFAULTS.map(([options]) => options));
    const expected = row(DEFAULTS.map(([, value]) => value));
    expect(await difference(dataSource)).toEqual([]);
    expect(await dataSource.manager.save('item', {})).toMatchObject(expected);
    await dataSource.query('INSERT INTO item DEFAULT VALUES');
    expect(await dataSource.manager.find('item')).toMatchObject([expected, expected]);
  });

  it('keeps the values of columns that SQLite supports itself', async () => {
    const { manager } = await open(UNCHANGED.map(([options]) => options));
    await manager.insert('item', row(UNCHANGED.map(([, value]) => value)));
    expect(await manager.find('item')).toMatchObject([row(UNCHANGED.map(([, , read]) => read))]);
  });

  it('finds no difference in defaults that were stored untranslated or reformatted', async () => {
    const entities = [
      entity([
        { type: 'boolean', default: 'false' },
        { type: 'int', default: sql('max(1, 2)') },
      ]),
    ];
    const dataSource = await databases.open({ entities, synchronize: false });
    await dataSource.query(
      `CREATE TABLE "item" ("id" integer PRIMARY KEY AUTOINCREMENT NOT NULL, "c0" bool DEFAULT ('false'), "c1" integer DEFAULT (max(\n1,\n2\n)))`,
    );
    expect(await difference(dataSource)).toEqual([]);
  });

  it('migrates enums and collations, and keeps them through a rebuild', async () => {
    const database = databases.fresh();
    const kept: Options[] = [
      { type: 'enum', enum: ["it's"] },
      { type: 'text', collation: 'utf8mb4_general_ci' },
    ];
    const first = await open(
      [...kept, { type: 'enum', enum: ['a'] }, { type: 'enum', enum: ['a'] }, { type: 'text' }],
      database,
    );
    await first.manager.insert('item', row(["it's", 'A', 'a', 'a', 'A']));
    await first.destroy();
    const changed: Options[] = [
      { type: 'enum', enum: ['a', 'b'] },
      { type: 'varchar' },
      { type: 'text', collation: 'utf8mb4_general_ci' },
    ];
    const second = await open([...kept, ...changed], database);
    expect(await difference(second)).toEqual([]);
    await second.query("UPDATE item SET c2 = 'b', c3 = 'c'");
    await expect(second.query("UPDATE item SET c0 = 'b'")).rejects.toThrow('CHECK');
    expect(await second.manager.countBy('item', { c1: 'a', c4: 'a' })).toBe(1);
  });

  it.each<[Options, string]>([
    [{ type: 'interval' }, "item.c0: SQLite has no equivalent of the type 'interval'"],
    [{ type: 'int', default: sql("nextval('ids')") }, 'cannot be translated'],
    [{ type: 'int', default: sql('(7 / 2.0)::int') }, 'cannot be translated'],
    [{ type: 'enum', enum: ['a'], default: 'b' }, "'b' is not a value of the enum"],
    [{ type: 'int', generated: 'increment' }, 'SQLite increments only the primary key'],
  ])('rejects %o', async (options, message) => {
    const dataSource = databases.open({ entities: [entity([options])], synchronize: false });
    await expect(dataSource.then(difference)).rejects.toThrow(message);
  });
});
