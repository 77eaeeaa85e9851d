/** Migrations of relations, join tables and trees. */
import { describe, expect, it } from 'vitest';
import { DefaultNamingStrategy } from 'typeorm';
import { expand } from '../../settings/migration-marks.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { Project, sql, table, type Entity } from './project.fixture.js';

const text = { type: 'text', nullable: true } as const;
const manyToOne = (target: string, onDelete?: 'CASCADE') =>
  ({ type: 'many-to-one', target, ...(onDelete && { onDelete }) }) as const;
const manyToMany = (target: string) => ({ type: 'many-to-many', target, joinTable: true }) as const;

function tree(name: string, type?: 'closure-table' | 'materialized-path' | 'nested-set'): Entity {
  const relations = {
    parent: { ...manyToOne(name), treeParent: true, inverseSide: 'children' },
    children: { type: 'one-to-many', target: name, treeChildren: true, inverseSide: 'parent' },
  } as const;
  return table(name, {}, { relations, ...(type && { trees: [{ type }] }) });
}

describe('a renamed table', () => {
  class UpperCaseJunctions extends DefaultNamingStrategy {
    override joinTableName(first: string, second: string, property: string): string {
      return `${property}_of_${first}_and_${second}`.toUpperCase();
    }
  }
  const blog = (post: string, tag: string): Entity[] => [
    table(tag),
    table(
      post,
      {},
      {
        relations: {
          tags: manyToMany(tag),
          topics: manyToMany(tag),
          named: { ...manyToMany(tag), joinTable: { name: 'links' } },
          related: manyToMany(post),
        },
      },
    ),
  ];

  it.each([
    ['article', 'tag', ['post=article'], {}],
    ['post', 'label', ['tag=label'], {}],
    ['article', 'label', ['app_tag=app_label', 'app_post=app_article'], { entityPrefix: 'app_' }],
    ['article', 'tag', ['post=article'], { namingStrategy: new UpperCaseJunctions() }],
  ])('keeps its links as %s and %s after --rename %j', async (post, tag, rename, options) => {
    using project = new Project();
    project.options = options;
    const [before, after] = [blog('post', 'tag'), blog(post, tag)];
    const links = {
      tags: [{ id: 1 }],
      topics: [{ id: 2 }],
      named: [{ id: 3 }],
      related: [{ id: 1 }],
    };
    await project.generate(before);
    await project.run(before, async ({ manager }) => {
      await manager.insert('tag', [{}, {}, {}]);
      await manager.save('post', [{}, links]);
    });

    const plan = await project.generate(after, { rename });

    const relations = { tags: true, topics: true, named: true, related: true };
    expect(
      await project.run(after, ({ manager }) =>
        manager.findOne<object>(post, { where: { id: 2 }, relations }),
      ),
    ).toMatchObject(links);
    expect(plan).toMatchObject({ warnings: [], undeclared: [] });
    expect(await project.typeormDifference(after)).toEqual([]);
    expect(await project.plan(after)).toMatchObject({ differences: [], problems: [] });
  });

  it('keeps the links of a composite key that is not generated', async () => {
    using project = new Project();
    const key = { type: 'integer', primary: true } as const;
    const entities = (name: string) => [
      table(name, { id: key, part: key }, { relations: { peers: manyToMany(name) } }),
    ];
    await project.generate(entities('user'));
    await project.query('INSERT INTO user VALUES (1, 2), (3, 4)');
    await project.query('INSERT INTO user_peers_user VALUES (1, 2, 3, 4)');

    await project.generate(entities('person'), { rename: ['user=person'] });

    expect(
      await project.run(entities('person'), ({ manager }) =>
        manager.find<object>('person', { relations: { peers: true }, order: { id: 'ASC' } }),
      ),
    ).toMatchObject([{ id: 1, peers: [{ id: 3, part: 4 }] }, { peers: [] }]);
  });

  it('asks before it renames a column of a join table to that of the other side', async () => {
    using project = new Project();
    const entities = (name: string, from: string, to: string) => {
      const joinTable = {
        name: 'links',
        joinColumn: { name: from },
        inverseJoinColumn: { name: to },
      };
      return [table(name, {}, { relations: { peers: { ...manyToMany(name), joinTable } } })];
    };
    await project.generate(entities('user', 'a', 'b'));

    const { blockers } = await project.plan(entities('person', 'b', 'c'), {
      rename: ['user=person'],
    });

    expect(blockers.join()).toContain('"links"."a" may have been renamed');
  });

  it('keeps its closure table, also if its key is renamed', async () => {
    using project = new Project();
    await project.generate([tree('folder', 'closure-table')]);
    await project.query('INSERT INTO folder (id) VALUES (1)');
    await project.query('INSERT INTO folder_closure VALUES (1, 1)');
    const renamed = tree('directory', 'closure-table');
    renamed.columns = { key: { type: 'integer', primary: true, generated: 'increment' } };

    await project.generate([renamed], {
      rename: ['folder=directory', 'directory.id=key', 'directory.parentId=parentKey'],
    });

    expect(await project.query('SELECT * FROM directory_closure')).toEqual([
      { key_ancestor: 1, key_descendant: 1 },
    ]);
  });

  it('gets a warning if its relation is renamed too, and keeps the links with a second flag', async () => {
    using project = new Project();
    const entities = (name: string, property: string) => [
      table('tag'),
      table(name, {}, { relations: { [property]: manyToMany('tag') } }),
    ];
    await project.generate(entities('post', 'tags'));
    const after = entities('article', 'labels');
    const flag = 'post_tags_tag=article_labels_tag';

    expect((await project.plan(after, { rename: ['post=article'] })).warnings.join()).toContain(
      flag,
    );
    expect(await project.plan(after, { rename: ['post=article', flag] })).toMatchObject({
      warnings: [],
      blockers: [],
    });
  });
});

describe('a conversion to a tree', () => {
  it('fills the closure table as TypeORM would have', async () => {
    using converted = new Project();
    using original = new Project();
    const closure = [tree('folder', 'closure-table')];
    await converted.generate([tree('folder')]);
    await original.generate(closure);
    for (const [project, entities] of [
      [converted, [tree('folder')]],
      [original, closure],
    ] as const) {
      await project.run([...entities], async ({ manager }) => {
        for (const id of [null, 1, 2, 1, null])
          await manager.save('folder', { parent: id && { id } });
      });
    }

    const plan = await converted.generate(closure);

    const paths = 'SELECT * FROM folder_closure ORDER BY 1, 2';
    expect(await original.query(paths)).toHaveLength(9);
    expect(await converted.query(paths)).toEqual(await original.query(paths));
    expect(plan.migrations).toMatchObject([{ kind: 'unmarked', offer: [] }]);
  });

  it.each(['materialized-path', 'nested-set'] as const)('gets a warning for a %s', async (type) => {
    using project = new Project();
    await project.generate([tree('folder')]);

    const { warnings } = await project.plan([tree('folder', type)]);

    expect(warnings).toEqual([expect.stringContaining('wrong results for the existing rows')]);
  });
});

describe('a join table with an entity', () => {
  const key = { type: 'integer', primary: true } as const;
  const school = (...more: Entity[]): Entity[] => [
    table('course'),
    table(
      'student',
      {},
      { relations: { courses: { ...manyToMany('course'), joinTable: { name: 'enrolment' } } } },
    ),
    ...more,
  ];
  const enrolment = { name: 'enrolment', columns: { studentId: key, courseId: key, grade: text } };

  it('has the columns of the entity and the foreign keys of the relation', async () => {
    using project = new Project();
    await project.generate(school());
    await project.run(school(), async ({ manager }) => {
      await manager.save('student', { courses: [await manager.save('course', {})] });
    });

    await project.generate(school(enrolment));

    await project.query("UPDATE enrolment SET grade = 'A'");
    expect(await project.query('SELECT * FROM enrolment')).toEqual([
      { studentId: 1, courseId: 1, grade: 'A' },
    ]);
    await project.query('DELETE FROM student');
    expect(await project.query('SELECT * FROM enrolment')).toEqual([]);
    for (const synchronize of [true, false]) {
      expect((await project.plan(school({ ...enrolment, synchronize }))).differences).toEqual([]);
    }
  });
});

describe('the table of a removed entity', () => {
  const invite = (onDelete?: 'CASCADE') =>
    table('invite', {}, { relations: { team: manyToOne('team', onDelete) } });
  const reminder = table('reminder', {}, { relations: { invite: manyToOne('invite') } });

  it.each([
    [[invite()], 'invite'],
    [[invite('CASCADE'), reminder], 'reminder'],
  ])('keeps its rows, and no longer blocks deletes', async (removed, blocker) => {
    using project = new Project();
    await project.generate([table('team'), ...removed]);
    for (const { name } of [table('team'), ...removed]) {
      await project.query(`INSERT INTO ${name} VALUES (1${name === 'team' ? '' : ', 1'})`);
    }

    const plan = await project.generate([table('team')]);

    await project.query('DELETE FROM team');
    expect(plan.migrations).toMatchObject([{ kind: 'contract' }]);
    expect(await project.query(`SELECT id FROM ${blocker}`)).toEqual([{ id: 1 }]);
    expect((await project.plan([table('team')])).differences).toEqual([]);
  });

  it('keeps a handwritten foreign key, which the generator points out', async () => {
    using project = new Project('CREATE TABLE invite (teamId REFERENCES team)');

    const { undeclared } = await project.generate([table('team')]);

    expect(undeclared).toEqual([
      'the table "invite", whose foreign key blocks deletes from "team"',
    ]);
  });
});

describe('a table without an entity, if the key that it refers to changes', () => {
  const key = { type: 'text', primary: true } as const;
  const unique = { ...text, unique: true };
  const plan = (columns: Entity['columns'], rest: Partial<Entity> = {}) =>
    table('plan', { id: key, ...columns }, rest);
  const linked = (columns: Entity['columns']) => [
    plan(columns, { relations: { peers: manyToMany('plan') } }),
  ];
  const joinColumn = { referencedColumnName: 'code' };
  const offer = table(
    'offer',
    {},
    { relations: { plan: { ...manyToOne('plan', 'CASCADE'), joinColumn } } },
  );
  const indexed = plan({ code: text }, { indices: [{ columns: ['code'], unique: true }] });
  const closure = { ...tree('plan', 'closure-table'), columns: { id: key, code: text } };

  /** Gives each table a row in which every value is 1. */
  async function fill(project: Project, ...tables: string[]): Promise<void> {
    await project.run([], async (source) => {
      for (const name of tables) {
        const columns: unknown[] = await source.query(`PRAGMA table_info(${name})`);
        await source.query(`INSERT INTO ${name} VALUES (${columns.map(() => 1).join()})`);
      }
    });
  }

  it.each<[string, Entity[], Entity, string]>([
    ['loses a column', linked({ code: key }), plan({}), 'plan_peers_plan'],
    ['gains a column', linked({ code: text }), plan({ code: key }), 'plan_peers_plan'],
    ['gets another type', linked({}), table('plan'), 'plan_peers_plan'],
    ['moves', [closure], plan({ id: text, code: key }), 'plan_closure'],
    ['is dropped', [plan({ code: unique }), offer], plan({}), 'offer'],
    ['loses its constraint', [plan({ code: unique }), offer], plan({ code: text }), 'offer'],
    ['loses its index', [indexed, offer], plan({ code: text }), 'offer'],
  ])('keeps its rows with a warning if the key %s', async (_name, before, after, leftover) => {
    using project = new Project();
    await project.generate(before);
    await fill(project, 'plan', leftover);
    const rows = await project.query(`SELECT * FROM ${leftover}`);

    const { warnings } = await project.generate([after], { acceptConstraints: true });

    expect(warnings.join()).toContain(`drops the foreign key of "${leftover}"`);
    // The previous release serves between the migrations.
    await project.run([], (source) => source.query('PRAGMA foreign_key_check'), 3);
    await project.query('DELETE FROM plan');
    expect(await project.query(`SELECT * FROM ${leftover}`)).toEqual(rows);
    expect(await project.plan([after])).toMatchObject({ differences: [], falseClaims: [] });
  });

  it('keeps a foreign key that follows a rename, or finds another unique key', async () => {
    using project = new Project();
    await project.generate([plan({ code: unique }), offer]);
    await fill(project, 'plan', 'offer');

    const after = plan({ id: text, name: key });
    await project.generate([after], { rename: ['plan.code=name'] });

    await project.query('DELETE FROM plan');
    expect(await project.query('SELECT * FROM offer')).toEqual([]);
  });

  it('does not let a handwritten foreign key refer to a new primary key', async () => {
    using project = new Project('CREATE TABLE offer (planId REFERENCES plan ON DELETE CASCADE)');
    await project.generate([plan({ code: text })]);

    const { warnings } = await project.generate([plan({ id: unique, code: key })]);

    expect(warnings.join()).toContain('drops the foreign key of "offer"."planId"');
  });

  it('is not changed if it has an entity with synchronize: false', async () => {
    using project = new Project();
    await project.generate([plan({ code: unique }), offer]);

    const { blockers } = await project.plan([plan({}), table('offer', {}, { synchronize: false })]);

    expect(blockers.join()).toContain('foreign key mismatch - "offer" referencing "plan"');
  });
});

describe('a constraint', () => {
  const notes = (columns: Entity['columns'], relations: Entity['relations'] = {}) => [
    table('users'),
    table('notes', columns, { relations }),
  ];
  const plain = notes({ text });
  const owned = notes({ text }, { owner: manyToOne('users') });
  const unique = notes({ text: { ...text, unique: true } });

  it.each([
    ['a new relation', plain, owned, 'expand', 'a delete from "users" fails'],
    ['a removed relation', owned, plain, 'contract', 'until the contract is applied, a delete'],
    [
      'a new ON DELETE',
      owned,
      notes({ text }, { owner: manyToOne('users', 'CASCADE') }),
      'expand',
      'also deletes the rows of "notes"',
    ],
    ['a new unique constraint', plain, unique, 'expand', 'duplicates a value of "notes" ("text")'],
    ['a removed unique constraint', unique, plain, 'expand', 'an upsert on "notes" ("text") fails'],
  ])('needs no pause for %s once it is accepted', async (_name, before, after, kind, effect) => {
    using project = new Project();
    await project.generate(before);
    const effects = expect.arrayContaining([expect.stringContaining(effect)]);
    expect((await project.plan(after)).migrations).toMatchObject([
      { kind: 'unmarked', offer: effects },
    ]);

    const plan = await project.generate(after, { acceptConstraints: true });

    expect(plan).toMatchObject({ migrations: [{ kind }], warnings: effects });
    expect(await project.plan(after)).toMatchObject({ differences: [], falseClaims: [] });
  });

  it('is not offered if another change needs the pause anyway', async () => {
    using project = new Project();
    await project.generate(plain);
    const after = notes({ text, title: { type: 'text' } }, { owner: manyToOne('users') });

    for (const acceptConstraints of [false, true]) {
      const { migrations } = await project.plan(after, { acceptConstraints });

      expect(migrations).toMatchObject([{ kind: 'unmarked', offer: [] }]);
    }
  });

  it('needs a pause if its values then refer to other rows', async () => {
    using project = new Project();
    const entities = (referencedColumnName: string) => [
      table('users', { no: { type: 'integer', unique: true } }),
      table(
        'notes',
        {},
        {
          relations: {
            owner: { ...manyToOne('users'), joinColumn: { name: 'owner', referencedColumnName } },
          },
        },
      ),
    ];
    await project.generate(entities('id'));

    const plan = await project.plan(entities('no'), { acceptConstraints: true });

    expect(plan.migrations).toMatchObject([{ kind: 'unmarked', offer: [] }]);
    expect(plan.warnings.join()).toContain('then refer to "users"."no", and so to other rows');
  });

  it('is named in the report of a false claim', async () => {
    using project = new Project('CREATE TABLE t (a)');
    project.migrations.push(expand(sql('CREATE UNIQUE INDEX i ON t (a)')));

    expect((await project.plan([])).falseClaims.join()).toContain(
      'acceptedConstraints = ["unique t(a)"]',
    );
  });

  it('still fails an upgrade if it is accepted and orphans a row', async () => {
    using project = new Project(
      'CREATE TABLE t (id INTEGER PRIMARY KEY)',
      'INSERT INTO t VALUES (1)',
    );
    const orphaning = Object.assign(sql('ALTER TABLE t ADD p DEFAULT 9 REFERENCES t'), {
      acceptedConstraints: ['foreign key t(p)'],
    });
    const target = {
      external: [...project.migrations, expand(orphaning)],
      enforceClaims: true,
    };

    await expect(
      project.run([], (source) =>
        sessionsOf(source)((session) => applyMigrations(session, target)),
      ),
    ).rejects.toThrow('it leaves rows that break a foreign key');
  });
});
