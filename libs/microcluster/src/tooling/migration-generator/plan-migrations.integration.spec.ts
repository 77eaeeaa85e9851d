import { EntitySchema } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { parseFeature } from '../../settings/features.js';
import { expand } from '../../settings/migration-marks.js';
import { quoteAlways } from '../../database/sql/sql-literals.js';
import type { MigrationPlan } from './plan-migrations.js';
import { Project, sql, table, view, type Entity } from './project.fixture.js';

const text = { type: 'text' } as const;
const optional = { type: 'text', nullable: true } as const;
const createdAt = { type: Date, createDate: true };
const states = (...members: string[]) =>
  ({ state: { type: 'simple-enum', enum: members, default: 'a' } }) as const;
const author = {
  relations: { author: { type: 'many-to-one', target: 'users', onDelete: 'SET NULL' } },
} as const;
const readers = {
  relations: { readers: { type: 'many-to-many', target: 'users', joinTable: true } },
} as const;
const partialIndex = { indices: [{ name: 'recent', columns: ['text'], where: 'id > 5' }] };
const check = { checks: [{ name: 'short', expression: 'length("text") < 99' }] };

function notes(columns: Entity['columns'] = {}, rest: Partial<Entity> = {}): Entity[] {
  return [table('notes', { text, ...columns }, rest), table('users')];
}

function kindsOf({ migrations }: MigrationPlan): string {
  return migrations
    .map(
      ({ kind, statements }) => kind + (statements.join().includes('DROP TABLE') ? ' rebuild' : ''),
    )
    .join(', ');
}

it.each<[string, string, Entity[], Entity[]]>([
  ['a nullable column', 'expand', notes(), notes({ due: { type: Date, nullable: true } })],
  [
    'a column with a default',
    'expand',
    notes(),
    notes({ done: { type: Boolean, default: false } }),
  ],
  ['a column with a computed default', 'expand rebuild', notes(), notes({ createdAt })],
  ['an enum column', 'expand', notes(), notes(states('a', 'b'))],
  ['a new enum member', 'expand rebuild', notes(states('a')), notes(states('a', 'b'))],
  ['a removed enum member', 'unmarked rebuild', notes(states('a', 'b')), notes(states('a'))],
  ['reordered enum members', '', notes(states('a', 'b')), notes(states('b', 'a'))],
  ['a relation', 'expand', notes(), notes({}, author)],
  ['a removed relation', 'contract rebuild', notes({}, author), notes()],
  ['a join table', 'expand', notes(), notes({}, readers)],
  ['an index', 'expand', notes(), notes({}, partialIndex)],
  ['a removed index', 'contract', notes({}, partialIndex), notes()],
  ['a check', 'unmarked rebuild', notes(), notes({}, check)],
  ['a removed check', 'unmarked rebuild', notes({}, check), notes()],
  ['a unique constraint', 'unmarked rebuild', notes(), notes({ text: { ...text, unique: true } })],
  ['a removed default', 'contract rebuild', notes({ text: { ...text, default: '' } }), notes()],
  ['a column that becomes required', 'contract rebuild', notes({ text: optional }), notes()],
  ['a removed column', 'contract', notes({ old: optional }), notes()],
  [
    'a removed unique column',
    'contract rebuild',
    notes({ old: { ...optional, unique: true } }),
    notes(),
  ],
  [
    'an added and a removed column',
    'expand, contract',
    notes({ old: optional }),
    notes({ n: { type: 'int', default: -1 } }),
  ],
  ['a view', 'expand', notes(), [...notes(), view('texts', "SELECT text,\n'a' FROM notes -- all")]],
  ['a removed view', 'contract', [...notes(), view('texts', 'SELECT text FROM notes')], notes()],
  [
    'a composite primary key',
    'unmarked rebuild',
    notes(),
    notes({ id: { type: 'integer', primary: true }, text: { ...text, primary: true } }),
  ],
  [
    'a changed index',
    'expand',
    notes({}, partialIndex),
    notes({}, { indices: [{ name: 'recent', columns: ['id'] }] }),
  ],
  [
    'a default with an apostrophe',
    'expand',
    notes(),
    notes({ mood: { ...text, default: "it's" } }),
  ],
  [
    'a wider integer',
    'expand rebuild',
    notes({ n: { type: 'int', default: 0 } }),
    notes({ n: { type: 'bigint', default: 0 } }),
  ],
  ['a removed entity', '', notes(), notes().slice(0, 1)],
])('migrates %s with: %s', async (_name, kinds, before, after) => {
  using project = new Project();
  await project.generate(before);
  await project.query("INSERT INTO notes (text) VALUES ('kept')");

  const plan = await project.generate(after);

  expect(kindsOf(plan), JSON.stringify(plan.migrations)).toBe(kinds);
  expect(await project.typeormDifference(after)).toEqual([]);
  expect(await project.query('SELECT id, text FROM notes')).toEqual([{ id: 1, text: 'kept' }]);
  expect(await project.plan(after)).toMatchObject({
    differences: [],
    problems: [],
    falseClaims: [],
  });
});

it.each([
  ['a new enum member', notes(states('a', 'b', 'c')), []],
  ['a removed enum member', notes(states('a')), [/fails.* enum check/]],
  [
    'a unique index',
    notes(states('a', 'b'), { indices: [{ name: 'one', columns: ['text'], unique: true }] }),
    [/fails.* unique index "one"/],
  ],
])('warns only if existing rows can violate %s', async (_name, entities, warnings) => {
  using project = new Project();
  await project.generate(notes(states('a', 'b')));

  const plan = await project.plan(entities);

  expect(plan.warnings).toEqual(warnings.map((pattern) => expect.stringMatching(pattern)));
});

it('stores an apostrophe in a default, whether or not the entity doubles it', async () => {
  using project = new Project();
  const entities = notes({ a: { ...text, default: "it's" }, b: { ...text, default: "it''s" } });
  await project.generate(entities);

  const saved = await project.run(entities, ({ manager }) => manager.save('notes', { text: '' }));

  expect(saved).toMatchObject({ a: "it's", b: "it's" });
});

it.each(["'", '`', '${a}', '\\', '$&', '?'])('accepts %s in names', async (character) => {
  using project = new Project();
  const named = (name: string) => `${name}${character}s`;
  const column = named('title');
  const release = (name: string, options: Entity['columns'][string]) => [
    table(
      named(name),
      { title: { ...text, name: column, ...options } },
      {
        indices: [{ name: named('index'), columns: ['title'] }],
        relations: { parent: { type: 'many-to-one', target: named(name) } },
      },
    ),
    view(named('view'), `SELECT ${quoteAlways(column)} FROM ${quoteAlways(named(name))}`),
  ];
  await project.generate(release('note', {}));
  await project.run(release('note', {}), ({ manager }) =>
    manager.insert(named('note'), { title: '1' }),
  );
  const after = release('memo', { type: 'integer', unique: true });

  await project.generate(after, { rename: [`${named('note')}=${named('memo')}`] });

  expect(await project.query(`SELECT * FROM ${quoteAlways(named('view'))}`)).toEqual([
    { [column]: 1 },
  ]);
  expect(await project.plan(after)).toMatchObject({ differences: [], problems: [] });
});

it('adds and removes WITHOUT ROWID, and keeps the rows', async () => {
  using project = new Project();
  const tags = (withoutRowid: boolean) => [
    table('tags', { id: { ...text, primary: true } }, { withoutRowid }),
  ];
  const hasRowid = () =>
    project.query('SELECT _rowid_ FROM tags').then(
      () => true,
      () => false,
    );
  await project.generate(tags(true));
  await project.query("INSERT INTO tags VALUES ('kept')");
  expect(await hasRowid()).toBe(false);

  for (const withoutRowid of [false, true]) {
    await project.generate(tags(withoutRowid));

    expect(await hasRowid()).toBe(!withoutRowid);
    expect(await project.query('SELECT id FROM tags')).toEqual([{ id: 'kept' }]);
    expect((await project.plan(tags(withoutRowid))).differences).toEqual([]);
  }
});

it.each([
  [table('schemas'), 1],
  [table('core_cluster_members', { text }), 1],
  [table('sqlite_notes'), 1],
  [table('schemas', {}, { synchronize: false }), 0],
])('reports an entity that takes the name of a framework table: %j', async (entity, count) => {
  using project = new Project();

  const { problems, blockers } = await project.plan([entity]);

  expect(problems).toEqual(Array(count).fill(expect.stringContaining('Choose another name')));
  expect(blockers).toEqual(problems);
});

describe('a NOT NULL column', () => {
  it('is relaxed before it is dropped, so that both releases can insert', async () => {
    using project = new Project();
    await project.generate(notes({ old: text }));

    const plan = await project.generate(notes());

    expect(kindsOf(plan)).toBe('expand rebuild, contract');
    expect(plan.warnings).toEqual([
      'Dropping the column "notes"."old" deletes its data.',
      'During the upgrade, the previous release can read NULL from "notes"."old".',
    ]);
    await project.run(notes(), ({ manager }) => manager.insert('notes', { text: '' }), -1);
  });

  it('gets a warning if it is new and has no default', async () => {
    using project = new Project();
    await project.generate(notes());

    const plan = await project.generate(notes({ title: text }));

    expect(plan.warnings.join()).toMatch(
      /"notes"."title" is NOT NULL .* fails if the table has rows/,
    );
    expect(plan.migrations).toMatchObject([
      { kind: 'unmarked', reasons: [expect.stringContaining('"title"')] },
    ]);
  });

  it('gets its default in the rows that were NULL', async () => {
    using project = new Project();
    await project.generate(notes({ text: optional }));
    await project.query('INSERT INTO notes DEFAULT VALUES');

    await project.generate(notes({ text: { ...text, default: 'none' } }));

    expect(await project.query('SELECT text FROM notes')).toEqual([{ text: 'none' }]);
  });
});

describe('a likely rename', () => {
  const NOTES = [
    'CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT NOT NULL)',
    "INSERT INTO notes (text) VALUES ('kept')",
  ];
  const renamed = [table('notes', { body: { type: String, nullable: true } })];

  it('needs a decision', async () => {
    using project = new Project(...NOTES);

    const { blockers, migrations } = await project.plan(renamed);

    expect(blockers.join()).toMatch(/--rename notes.text=body.*--drop notes.text/s);
    expect(migrations).toEqual([]);
  });

  it.each([
    [{ rename: ['notes.text=body'] }, 'unmarked rebuild', 'kept'],
    [{ drop: ['notes.text'] }, 'expand rebuild, contract', null],
  ])('follows %j', async (request, kinds, body) => {
    using project = new Project(...NOTES);

    expect(kindsOf(await project.generate(renamed, request))).toBe(kinds);

    expect(await project.query('SELECT * FROM notes')).toEqual([{ id: 1, body }]);
  });

  it.each([{ rename: ['notes.id=body'] }, { rename: ['notes'] }, { drop: ['text'] }])(
    'rejects %j',
    async (request) => {
      using project = new Project(...NOTES);

      await expect(project.plan(renamed, request)).rejects.toThrow('does not match the entities');
    },
  );

  it('ends with a contract if triggers have kept both columns equal', async () => {
    using project = new Project(
      'CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT, body TEXT)',
      'CREATE TRIGGER sync AFTER UPDATE OF text ON notes BEGIN UPDATE notes SET body = NEW.text WHERE id = NEW.id; END',
    );

    const plan = await project.generate([table('notes', { body: text })]);

    expect(kindsOf(plan)).toBe('contract rebuild');
    expect(plan.differences).toContain('drop the trigger "sync" on "notes"');
  });

  it('is pointed out for a table, which --rename keeps', async () => {
    using project = new Project(...NOTES);
    const memos = [table('memos', { text })];

    expect((await project.plan(memos)).warnings.join()).toContain('--rename notes=memos');
    await project.generate(memos, { rename: ['notes=memos'] });

    expect(await project.query('SELECT text FROM memos')).toEqual([{ text: 'kept' }]);
  });
});

describe('a handwritten schema', () => {
  const SCHEMA = [
    'CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT)',
    `CREATE TABLE Notes ( -- a comment, with a comma
       id INTEGER PRIMARY KEY AUTOINCREMENT,
       [text] TEXT COLLATE NOCASE NOT NULL CHECK (text <> ''), -- another
       old TEXT NULL DEFAULT NULL,
       done BOOLEAN NOT NULL DEFAULT 0,
       authorId INTEGER REFERENCES users ON DELETE SET NULL NOT DEFERRABLE,
       CONSTRAINT distinct_texts CHECK (old <> text))`,
    'CREATE TABLE log (old TEXT, note REFERENCES notes ON DELETE CASCADE)',
    'CREATE VIRTUAL TABLE search USING fts5(text)',
    'CREATE INDEX by_length ON notes (length(old))',
    'CREATE UNIQUE INDEX open_texts ON notes (text) WHERE NOT done',
    'CREATE VIEW everything AS SELECT * FROM notes',
    'CREATE VIEW texts AS SELECT text FROM everything',
    'CREATE TRIGGER logged AFTER INSERT ON notes BEGIN INSERT INTO log (old, note) VALUES (new.text, new.id); END',
    'CREATE TRIGGER cleared AFTER DELETE ON users BEGIN UPDATE notes SET old = NULL; END',
    "INSERT INTO notes (text) VALUES ('a'), ('b')",
  ];
  const done = { type: Boolean, default: false };
  const OBJECTS = "SELECT sql FROM sqlite_master WHERE type <> 'table' ORDER BY name";

  it('matches entities that mean the same', async () => {
    using project = new Project(...SCHEMA);

    const plan = await project.plan(notes({ old: optional, done }, author));

    expect(plan.differences).toEqual([]);
    expect(plan.undeclared.filter((it) => it.includes('table'))).toEqual(['the table "log"']);
  });

  it('survives a rebuild with its counter and its child rows', async () => {
    using project = new Project(...SCHEMA);
    await project.query('DELETE FROM notes WHERE id = 2');
    const objects = await project.query(OBJECTS);
    const entities = notes({ old: optional, done, createdAt }, author);

    expect(kindsOf(await project.generate(entities))).toBe('expand rebuild');

    expect(await project.query(OBJECTS)).toEqual(objects);
    const insert = (values: string) =>
      project.query(`INSERT INTO notes (text, old) VALUES (${values})`);
    await expect(insert("'', NULL")).rejects.toThrow('CHECK');
    await expect(insert("'x', 'x'")).rejects.toThrow('distinct_texts');
    await expect(insert("'A', NULL")).rejects.toThrow('UNIQUE');
    await insert("'c', NULL");
    expect(await project.query('SELECT note FROM log')).toEqual([{ note: 1 }, { note: 3 }]);
    expect((await project.plan(entities)).differences).toEqual([]);
  });

  it('keeps its rowids and STRICT', async () => {
    using project = new Project(
      'CREATE TABLE tags (id TEXT NOT NULL PRIMARY KEY, text TEXT NOT NULL) STRICT',
      "INSERT INTO tags (rowid, id, text) VALUES (7, '', '')",
    );

    await project.generate([table('tags', { id: { ...text, primary: true }, text: optional })]);

    expect(await project.query('SELECT rowid FROM tags')).toEqual([{ rowid: 7 }]);
    await expect(project.query("UPDATE tags SET text = x'00'")).rejects.toThrow('cannot store');
  });

  it('loses only what uses a dropped column, with a warning', async () => {
    using project = new Project(...SCHEMA);

    const { warnings } = await project.generate(notes({ done }, author));

    expect(warnings).toEqual(
      ['"old" deletes', 'distinct_texts', 'by_length', 'cleared'].map((it) =>
        expect.stringContaining(it),
      ),
    );
  });

  it.each(['"old" FROM notes', 'old FROM everything', '"old" FROM everything'])(
    'blocks the drop of a column while a view selects %s',
    async (query) => {
      using project = new Project(...SCHEMA, `CREATE VIEW legacy AS SELECT ${query}`);

      const plan = await project.plan(notes({ done }, author));

      expect(plan.blockers.join()).toMatch(/view "?legacy/i);
    },
  );
});

it('leaves the tables of libraries and unsynchronized entities alone', async () => {
  using project = new Project();
  const entities = [new EntitySchema(table('jobs', { text }))];
  project.features = [
    parseFeature({ name: 'jobs', entities, migrations: [sql('CREATE TABLE jobs (id)')] }),
  ];

  const plan = await project.plan([
    table('core_cluster_members'),
    table('other', {}, { synchronize: false }),
  ]);

  expect(plan).toMatchObject({ differences: [], undeclared: [] });
});

it('reports a false claim of expand()', async () => {
  using project = new Project('CREATE TABLE t (a, b)');
  project.migrations.push(expand(sql('ALTER TABLE t DROP b')), expand(sql('ALTER TABLE t ADD b')));

  expect((await project.plan([])).falseClaims).toEqual([
    expect.stringContaining('Migration 2 is marked with expand(), but it drops the column "t"."b"'),
  ]);
});

it('reports invalid SQL in an entity', async () => {
  using project = new Project();

  const plan = await project.plan(notes({}, { checks: [{ expression: 'missing > 0' }] }));

  expect(plan.blockers.join()).toMatch(/no such column: missing.*CREATE TABLE "notes"/s);
});

it.each([
  ['postgres', 0, [/"price".*15 digits/, /"total".*15 digits/]],
  ['mysql', 1, [/letter case/, /"price"/, /"total"/]],
] as const)(
  'needs one migration after portedFrom is set to %s',
  async (portedFrom, matches, warnings) => {
    using project = new Project();
    const entities = notes({
      price: { type: 'decimal', precision: 10, scale: 2 },
      total: { type: 'decimal', precision: 20, scale: 0, default: 0 },
    });
    await project.generate(entities);
    await project.query("INSERT INTO notes (text, price) VALUES ('Abc', 10)");
    project.options = { portedFrom };
    const plan = await project.generate(entities);
    expect(kindsOf(plan)).toBe('unmarked rebuild');
    expect(plan.warnings).toEqual(warnings.map((pattern) => expect.stringMatching(pattern)));
    expect((await project.plan(entities)).differences).toEqual([]);
    expect(await project.typeormDifference(entities)).toEqual([]);
    const rows = await project.query(
      "SELECT price / 4 AS part, text = 'abc' AS matches FROM notes",
    );
    expect(rows).toEqual([{ part: 2.5, matches }]);
  },
);

it('corrects ROUND() in a generated column once, and still replays the earlier migration', async () => {
  const money = { type: 'double precision' } as const;
  const gross = {
    ...money,
    asExpression: 'ROUND(net * 1.19, 2)',
    generatedType: 'STORED',
  } as const;
  const checks = [{ name: 'paid', expression: 'ROUND(net, 2) > 0' }];
  const lines = (columns = {}) => [table('lines', { net: money, gross, ...columns }, { checks })];
  const entities = lines({ createdAt });
  using project = new Project();
  // Without the option, the migrations have the expressions that earlier releases wrote with it.
  await project.generate(lines());
  await project.generate(entities);
  project.options = { portedFrom: 'postgres' };
  await project.query('INSERT INTO lines (net) VALUES (10.5)');

  const { migrations } = await project.generate(entities);

  expect(migrations.flatMap((it) => it.statements).join()).toContain('round(CAST(');
  expect(await project.query('SELECT gross FROM lines')).toEqual([{ gross: 12.5 }]);
  expect((await project.plan(entities)).migrations).toEqual([]);
});
