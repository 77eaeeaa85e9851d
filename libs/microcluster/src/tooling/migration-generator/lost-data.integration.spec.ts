/** Lists of migrations that would lose data: after a merge, after a withdrawn release, or by a changed type. */
import type { QueryRunner } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { expand } from '../../settings/migration-marks.js';
import { Project, sql, table, type Entity } from './project.fixture.js';

const text = { type: 'text', nullable: true } as const;
const notes = (columns: Entity['columns'] = {}, rest: Partial<Entity> = {}) => [
  table('notes', { text, ...columns }, rest),
];
const TRIGGER = 'CREATE TRIGGER logged AFTER INSERT ON notes BEGIN SELECT 1; END';
const VIEW_TRIGGER = 'CREATE TRIGGER instead INSTEAD OF INSERT ON texts BEGIN SELECT 1; END';

describe('a rebuild that was generated before a merge', () => {
  const rebuilt = notes({ text: { ...text, unique: true } });

  async function merged(theirs: string, omitted?: 'expectSchema'): Promise<Project> {
    const project = new Project();
    await project.generate(notes());
    project.migrations.push(sql('CREATE VIEW texts AS SELECT text FROM notes'));
    await project.generate(rebuilt, {}, omitted);
    project.migrations.splice(-1, 0, sql(...theirs.split(' | ')));
    return project;
  }

  it.each([
    ['ALTER TABLE notes ADD owner text', 'the column "notes"."owner" is new'],
    ['ALTER TABLE notes RENAME text TO body', 'the column "notes"."text" is missing'],
    ['ALTER TABLE notes RENAME TO memos', 'the table "notes" is missing'],
    ['CREATE INDEX by_text ON notes (text)', 'the index "by_text" is new'],
    [TRIGGER, 'the trigger "logged" is new'],
    ['DROP VIEW texts | CREATE VIEW texts AS SELECT id FROM notes', 'the view "texts" has changed'],
    [VIEW_TRIGGER, 'the trigger "instead" is new'],
    ['CREATE VIEW ids AS SELECT id FROM notes', 'error in view ids'],
  ])('fails after %s', async (theirs, message) => {
    using project = await merged(theirs);

    await expect(project.plan(rebuilt)).rejects.toThrow(
      new RegExp(`^Migration 5 fails: .*${message}.*generate it again`),
    );
    await expect(project.query('SELECT 1')).rejects.toThrow(message);
  });

  it('is unaffected by a change of another table', async () => {
    using project = await merged('CREATE TABLE other (notes) | CREATE INDEX i ON other (notes)');

    expect(await project.plan(rebuilt)).toMatchObject({ differences: [], problems: [] });
  });

  it.each([
    ['ALTER TABLE notes ADD owner text', 'drops the column "notes"."owner", which an entity needs'],
    [TRIGGER, 'drops the trigger "logged" in a rebuild'],
    [VIEW_TRIGGER, 'drops the trigger "instead" in a rebuild'],
    ['CREATE INDEX by_text ON notes (text)', 'drops the index "by_text" in a rebuild'],
  ])('is reported if an earlier generator wrote it, after %s', async (theirs, message) => {
    using project = await merged(theirs, 'expectSchema');

    const plan = await project.plan(notes({ text: { ...text, unique: true }, owner: text }));

    expect(plan.problems).toEqual([expect.stringContaining(`Migration 5 ${message}`)]);
    expect(plan).toMatchObject({ blockers: plan.problems, migrations: [] });
  });
});

describe('a dropped column that an entity needs again', () => {
  const withMemo = notes({ memo: text });

  it.each([
    ['removed', notes()],
    ['computed', notes({ memo: { ...text, asExpression: "'a'", generatedType: 'VIRTUAL' } })],
  ])('needs a decision after it was %s, once for each drop', async (_name, withoutMemo) => {
    using project = new Project();
    await project.generate(withMemo);

    for (const version of [3, 5]) {
      await project.generate(withoutMemo);
      expect((await project.plan(withMemo)).blockers).toEqual([
        expect.stringMatching(`^Migration ${version} drops .*"memo"[^]*--accept-drop notes.memo`),
      ]);

      await project.generate(withMemo, { acceptDrop: ['NOTES.memo'] });

      expect(await project.plan(withMemo)).toMatchObject({ differences: [], problems: [] });
    }
  });

  it('is followed through a rename of its table', async () => {
    using project = new Project();
    await project.generate(withMemo);
    await project.generate(notes());

    const plan = await project.plan([table('memos', { text, memo: text })], {
      rename: ['notes=memos'],
    });

    expect(plan.blockers.join()).toContain('--accept-drop memos.memo');
  });

  it('rejects a flag that matches no drop', async () => {
    using project = new Project();

    await expect(project.plan(withMemo, { acceptDrop: ['notes.memo'] })).rejects.toThrow(
      'matches no reported drop',
    );
  });
});

it('restores a dropped index with a warning', async () => {
  using project = new Project();
  const indexed = notes({}, { indices: [{ name: 'by_text', columns: ['text'] }] });
  await project.generate(indexed);
  await project.generate(notes());

  const { warnings } = await project.generate(indexed);

  expect(warnings).toEqual([
    expect.stringMatching(/^Migration 3 drops the index "by_text".* creates it again/),
  ]);
  expect(await project.plan(indexed)).toMatchObject({ problems: [], warnings: [] });
});

it('only warns of an index that an earlier generator has dropped and added again', async () => {
  using project = new Project('CREATE TABLE t (a)', 'CREATE INDEX i ON t (a)');
  project.migrations.push(sql('DROP INDEX i'), sql('CREATE INDEX i ON t (a)'));

  expect(await project.plan([])).toMatchObject({
    problems: [],
    migrations: [],
    warnings: ['Migration 2 drops the index "i", and migration 3 adds it again.'],
  });
});

it("reports another branch's trigger that uses a dropped column", async () => {
  using project = new Project('CREATE TABLE other (a)');
  await project.generate(notes({ old: text }));
  await project.generate(notes());

  project.migrations.splice(
    -1,
    0,
    sql('CREATE TRIGGER t AFTER INSERT ON other BEGIN UPDATE notes SET old = 1; END'),
  );

  expect((await project.plan(notes())).problems).toEqual([
    expect.stringContaining('no such column: old'),
  ]);
});

describe('a handwritten list', () => {
  const CREATE = 'CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT)';
  const NEW = CREATE.replace('notes', 'new');
  const REPLACE = ['DROP TABLE notes', 'ALTER TABLE new RENAME TO notes'];
  const [DROP, ADD] = ['ALTER TABLE notes DROP text', 'ALTER TABLE notes ADD text TEXT'];

  function listOf(...migrations: string[][]): Project {
    const project = new Project(CREATE);
    project.migrations.push(...migrations.map((statements) => sql(...statements)));
    return project;
  }

  it.each([
    [[[DROP], [ADD]], 'notes.text', 'and migration 3 adds it again without its data'],
    [[[DROP, ADD]], 'notes.text', 'and adds it again without its data'],
    [
      [[NEW, 'INSERT INTO new (id, text) SELECT id, NULL AS text FROM notes', ...REPLACE]],
      'notes.text',
      'adds it',
    ],
    [[[NEW, ...REPLACE]], 'notes', 'drops the table "notes", and adds it again'],
    [
      [[DROP], ['DROP TABLE notes'], [CREATE]],
      'notes',
      'Migration 3 drops the table "notes", and migration 4',
    ],
    [[['DROP TABLE notes']], 'notes', 'drops the table "notes", which an entity needs'],
    [
      [[TRIGGER], ['DROP TRIGGER logged'], [TRIGGER]],
      'logged',
      'drops the trigger "logged", and migration 4',
    ],
  ])(
    'is reported until a new migration accepts the drop: %j',
    async (migrations, path, message) => {
      using project = listOf(...migrations);
      expect((await project.plan(notes())).problems).toEqual([expect.stringContaining(message)]);

      await project.generate(notes(), { acceptDrop: [path] });

      expect(await project.plan(notes())).toMatchObject({ differences: [], problems: [] });
    },
  );

  it.each([
    [[NEW, 'INSERT INTO new SELECT * FROM notes', ...REPLACE]],
    [[NEW, 'INSERT INTO "new" (text, id) SELECT trim(n.text), n.id FROM notes n', ...REPLACE]],
    [
      [
        'ALTER TABLE notes RENAME TO old',
        CREATE,
        'INSERT INTO notes SELECT id, text FROM old',
        'DROP TABLE old',
      ],
    ],
    [
      [
        'ALTER TABLE notes ADD b TEXT',
        'UPDATE notes SET b = lower(text)',
        DROP,
        'ALTER TABLE notes RENAME b TO text',
      ],
    ],
    [
      [
        'CREATE TEMP TABLE saved AS SELECT id, text FROM notes',
        DROP,
        ADD,
        'UPDATE notes SET text = (SELECT text FROM saved WHERE saved.id = notes.id)',
        'DROP TABLE saved',
      ],
    ],
    [['ALTER TABLE notes RENAME text TO body'], [ADD, 'ALTER TABLE notes DROP body']],
    [['ALTER TABLE notes ADD b TEXT'], [DROP], ['ALTER TABLE notes RENAME b TO text']],
    [['CREATE VIEW texts AS SELECT text FROM notes', VIEW_TRIGGER], ['DROP VIEW texts']],
    [[TRIGGER], ['DROP TRIGGER logged', TRIGGER], ['DROP TRIGGER logged']],
  ])('is not reported if it keeps the data: %j', async (...migrations) => {
    using project = listOf(...migrations);

    expect(await project.plan(notes())).toMatchObject({ differences: [], problems: [] });
  });

  it("keeps its triggers through TypeORM's own rebuilds", async () => {
    using project = listOf([TRIGGER]);
    project.migrations.push(
      class Renames1700000000000 {
        async up(db: QueryRunner) {
          await db.renameColumn('notes', 'text', 'body');
          await db.renameColumn('notes', 'body', 'text');
        }
        async down() {}
      },
    );

    expect((await project.plan(notes())).problems).toEqual([]);
  });

  it('gets an error for a malformed property', async () => {
    using project = new Project();
    project.migrations.push(Object.assign(sql(), { acceptedDrops: 'notes.text' }));

    await expect(project.plan([])).rejects.toThrow(
      "Migration 2 fails: its property acceptedDrops is invalid. Write it as in ['notes.title'].",
    );
  });
});

describe('an entity with a new name', () => {
  const number = { type: 'integer', nullable: true } as const;
  const date = { type: Date, nullable: true };
  const base = { tenant: text, createdAt: date, updatedAt: date };

  async function suggestedRenames(before: Entity[], after: Entity[]): Promise<string[]> {
    using project = new Project();
    await project.generate(before);
    const { warnings } = await project.plan(after);
    return warnings.flatMap((it) => /--rename (\w+=\w+)/.exec(it)?.[1] ?? []);
  }

  it.each<[string, Entity['columns'], Entity['columns']]>([
    ['its only column is renamed', { text }, { body: text }],
    ['a column is renamed', { title: text, text }, { title: text, body: text }],
    ['columns are added', { text }, { text, title: text, due: date, stars: number }],
    ['a column is removed', { text, due: date }, { text }],
    ['one column is renamed and one added', { text }, { body: text, due: date }],
    ['one column is renamed and one removed', { ...base, text, number }, { ...base, body: text }],
  ])('gets a warning if %s', async (_name, before, after) => {
    expect(await suggestedRenames([table('notes', before)], [table('memos', after)])).toEqual([
      'notes=memos',
    ]);
  });

  it.each<[Entity['columns'], Entity['columns']]>([
    [{ text }, { stars: number }],
    [
      { name: text, email: text },
      { name: text, sku: text, price: number, stock: number },
    ],
    [
      { ...base, name: text, email: text },
      { ...base, title: text, sku: text },
    ],
  ])('is not assumed for unrelated tables: %j', async (before, after) => {
    const other = table('other', { tenant: text });

    expect(
      await suggestedRenames([other, table('users', before)], [other, table('goods', after)]),
    ).toEqual([]);
  });

  it('is paired with the table that it resembles most', async () => {
    const before = [table('notes', { text }), table('tags', { name: text })];
    const after = [table('memos', { text }), table('labels', { title: text })];

    expect(await suggestedRenames(before, after)).toEqual(['notes=memos', 'tags=labels']);
  });
});

describe.each([
  ['enum', undefined],
  ['enum', 'postgres'],
  ['simple-enum', undefined],
  ['simple-enum', 'postgres'],
  ['set', undefined],
  ['set', 'mysql'],
] as const)('the members of an array of type %s, ported from %s', (type, portedFrom) => {
  const ODD = "it's -> 100%";
  const roles = (...members: (string | number)[]) =>
    notes({ roles: { type, enum: members, array: type !== 'set', nullable: true } });

  it('are verified on the rows if one is removed', async () => {
    using project = new Project();
    if (portedFrom) project.options = { portedFrom };
    await project.generate(roles(ODD, 1));
    const before = roles(ODD, 1, 'old');
    expect(await project.generate(before)).toMatchObject({
      migrations: [{ kind: 'expand', statements: [] }],
      warnings: [],
    });
    await project.run(before, ({ manager }) =>
      manager.insert('notes', [{ roles: [ODD, 1] }, { roles: [1, 'old'] }, { roles: [] }, {}]),
    );

    const plan = await project.generate(roles(ODD, 1));

    expect(plan.migrations).toMatchObject([{ kind: 'unmarked' }]);
    expect(plan.warnings).toEqual([expect.stringContaining('fails if a value in "notes"."roles"')]);
    await expect(project.query('SELECT 1')).rejects.toThrow('row with id = 2.');
    await project.run([], (source) => source.query('DELETE FROM notes WHERE id = 2'), -1);
    expect(await project.query('SELECT id FROM notes')).toHaveLength(3);
    expect(await project.plan(roles(1, ODD))).toMatchObject({
      differences: [],
      problems: [],
      falseClaims: [],
      warnings: [],
    });
  });
});

it('assumes the members of an enum array until a migration states them', async () => {
  using project = new Project();
  const roles = (...members: string[]) => ({ type: 'enum', enum: members, array: true }) as const;
  await project.generate(notes({ roles: { type: 'text', array: true } }));
  expect(await project.plan(notes({ roles: roles('a', 'b') }))).toMatchObject({
    differences: [],
    warnings: [expect.stringContaining('assumes')],
  });

  await project.generate(notes({ roles: roles('a', 'b'), title: text }));

  expect(await project.plan(notes({ roles: roles('a'), title: text }))).toMatchObject({
    falseClaims: [],
    differences: [expect.stringContaining('from text[] in (a,b) to text[] in (a)')],
  });
});

describe('a changed format', () => {
  type Column = NonNullable<Entity['columns'][string]>;
  const typed = (column: Column) => notes({ value: { nullable: true, ...column } });

  it.each<[Column, Column, unknown, unknown, unknown]>([
    [{ type: 'varchar' }, { type: 'integer' }, '12E3', '12', 12],
    [{ type: 'varchar' }, { type: Boolean }, 'false', '0', false],
    [{ type: 'text' }, { type: 'json' }, 'plain', '{"a": 1}', { a: 1 }],
    [{ type: 'text' }, { type: 'simple-json' }, 'plain', '[1]', [1]],
    [{ type: 'text' }, { type: 'text', array: true }, 'editor', '["a"]', ['a']],
    [{ type: 'simple-array' }, { type: 'simple-json' }, ['1'], null, null],
    [{ type: 'simple-json' }, { type: 'text' }, 'quoted', { a: 1 }, '{"a":1}'],
    [{ type: 'text', array: true }, { type: 'int', array: true }, ['a'], [], []],
    [
      { type: 'text' },
      { type: Date },
      'soon',
      '2026-01-31T13:00:00+01:00',
      new Date('2026-01-31T12:00Z'),
    ],
    [{ type: 'real' }, { type: 'integer' }, 1.5, 2, 2],
  ])('from %j to %j is verified on the rows', async (from, to, bad, good, read) => {
    using project = new Project();
    await project.generate(typed(from));
    await project.run(typed(from), ({ manager }) =>
      manager.insert('notes', [{ value: good }, { value: bad }]),
    );

    const plan = await project.generate(typed(to));

    expect(plan.migrations).toMatchObject([{ kind: 'unmarked' }]);
    expect(plan.warnings).toEqual([expect.stringContaining('fails if a value in "notes"."value"')]);
    await expect(project.query('SELECT 1')).rejects.toThrow(/"notes"."value" .* row with id = 2\./);
    await project.run([], (source) => source.query('DELETE FROM notes WHERE id = 2'), -1);
    expect(await project.run(typed(to), ({ manager }) => manager.find('notes'))).toMatchObject([
      { value: read },
    ]);
    expect((await project.plan(typed(to))).differences).toEqual([]);
  });

  it('gives a time the spelling that queries compare with', async () => {
    using project = new Project();
    await project.generate(typed({ type: 'text' }));
    const value = new Date('2026-03-04T05:06:07.891Z');
    await project.query(`INSERT INTO notes (value) VALUES ('${value.toISOString()}')`);
    const after = typed({ type: Date });

    await project.generate(after);

    expect(await project.run(after, ({ manager }) => manager.countBy('notes', { value }))).toBe(1);
  });

  it('is reported if another branch has changed it first', async () => {
    using project = new Project();
    await project.generate(typed({ type: 'text' }));
    await project.generate(typed({ type: 'simple-array' }));
    const ours = project.migrations.splice(-1);
    await project.generate(typed({ type: 'simple-json' }));

    project.migrations.push(...ours);

    expect((await project.plan(typed({ type: 'simple-array' }))).problems).toEqual([
      expect.stringContaining('an earlier migration has changed it to simple-json'),
    ]);
  });

  it('is not undone by a branch that only lists the column', async () => {
    using project = new Project();
    await project.generate(typed({ type: 'simple-json' }));

    project.migrations.push(Object.assign(sql(), { columnFormats: { notes: { value: 'text' } } }));

    expect(await project.plan(typed({ type: 'simple-json' }))).toMatchObject({
      differences: [],
      problems: [],
    });
  });

  it('keeps integer keys from becoming invalid UUIDs', async () => {
    using project = new Project();
    await project.generate(notes());
    await project.query('INSERT INTO notes DEFAULT VALUES');

    await project.generate(notes({ id: { type: 'uuid', primary: true, generated: 'uuid' } }));

    await expect(project.query('SELECT 1')).rejects.toThrow('Each value must be a UUID');
  });

  it('cannot be marked with expand(), even if the schema stays the same', async () => {
    using project = new Project();
    const json = typed({ type: 'simple-json' });
    await project.generate(typed({ type: 'text' }));
    await project.generate(json);

    project.migrations = project.migrations.map((migration) => expand(migration));

    expect((await project.plan(json)).falseClaims).toEqual([
      expect.stringContaining(
        'changes the format of the column "notes"."value" from text to simple-json',
      ),
    ]);
  });

  it('is found after a rename and a rebuild', async () => {
    using project = new Project();
    await project.generate(typed({ type: 'simple-array' }));
    const renamed = (type: 'simple-array' | 'text') => notes({ list: { type } });
    await project.generate(renamed('simple-array'), { rename: ['notes.value=list'] });

    expect((await project.plan(renamed('text'))).differences).toEqual([
      'change the format of "notes"."list" from simple-array to text, and verify its values',
    ]);
  });

  it('is assumed to be absent until a migration states the format', async () => {
    using project = new Project(
      'CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT)',
    );
    const json = notes({ text: { ...text, type: 'simple-json' } });
    expect(await project.plan(json)).toMatchObject({
      differences: [],
      warnings: [expect.stringContaining('assumes that it has not changed')],
    });

    for (const type of [Date, 'varchar'] as const) {
      expect((await project.plan(notes({ text: { ...text, type } }))).warnings.join()).toContain(
        'assumes',
      );
    }
    expect(await project.plan(notes())).toMatchObject({
      warnings: [],
      notes: [expect.stringContaining('assumes')],
    });

    await project.generate(notes({ count: { type: 'int', nullable: true } }));

    expect((await project.plan(json)).differences.join()).toContain('from text to simple-json');
  });
});
