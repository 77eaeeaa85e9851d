/** Watched tables in handwritten and generated migrations. */
import { EntitySchema } from 'typeorm';
import { describe, expect, it } from 'vitest';
import {
  Project,
  sql,
  table,
} from '../../../microcluster/src/tooling/migration-generator/project.fixture.js';
import { parseFeature } from '../../../microcluster/src/settings/features.js';
import { contract, expand } from '../../../microcluster/src/settings/migration-marks.js';
import { QUEUE_FEATURES } from '../queue/queue-features.js';
import { provider } from './changes.fixture.js';
import { CHANGES_FEATURE } from './changes.module.js';
import { OnChange, watchTable } from './index.js';

const TEXT = { type: 'text', nullable: true } as const;
const devices = (columns = {}) => [table('devices', { a: TEXT, b: TEXT, ...columns })];
const HANDLERS = [provider(OnChange('devices'), () => undefined)];

/** A project whose database has one device, and has been migrated. */
async function watched(options?) {
  const project = Object.assign(new Project(), {
    features: [CHANGES_FEATURE, ...QUEUE_FEATURES].map(parseFeature),
    classes: HANDLERS,
  });
  await project.generate(devices());
  project.migrations.push(sql('INSERT INTO devices (id) VALUES (1)'));
  project.migrations.push(expand(watchTable('devices', options)));
  await project.query('DELETE FROM cluster_changes');
  /** Applies the pending migrations, and runs the statements. @returns the new entries of the log */
  const logged = (...statements: string[]) =>
    project.run([], async (source) => {
      for (const statement of statements) await source.query(statement);
      const rows = await source.query('DELETE FROM cluster_changes RETURNING row_key');
      return rows.map(({ row_key: key }) => key ?? 'reset');
    });
  const faults = async (entities) => {
    const { problems, falseClaims, differences } = await project.plan(entities);
    return [...problems, ...falseClaims, ...differences];
  };
  return Object.assign(project, { logged, faults });
}

it('keeps the text of its triggers, which generated migrations expect', async () => {
  using project = await watched({ columns: ['a', 'b'] });
  const rows = await project.query(
    `SELECT sql FROM sqlite_master WHERE type = 'trigger' AND name GLOB 'cluster_changes_devices_*' ORDER BY name`,
  );

  const log = (row) =>
    `INSERT INTO cluster_changes (source, row_key) VALUES ('devices', quote(${row}."id"));`;
  const differs = (name) => `old."${name}" IS NOT new."${name}" COLLATE BINARY`;
  const create = 'CREATE TRIGGER "cluster_changes_devices';
  expect(rows.map((row) => row.sql.replaceAll(/\s+/g, ' '))).toEqual([
    `${create}_delete" AFTER DELETE ON "devices" BEGIN ${log('old')} END`,
    `${create}_insert" AFTER INSERT ON "devices" BEGIN ${log('new')} END`,
    `${create}_key" AFTER UPDATE ON "devices" WHEN ${differs('id')} BEGIN ${log('old')} ${log('new')} END`,
    `${create}_update" AFTER UPDATE ON "devices" WHEN ${differs('a')} OR ${differs('b')} BEGIN ${log('new')} END`,
  ]);
});

describe('a table that is watched without columns', () => {
  it('logs a column that is added later, and still ignores equal values', async () => {
    using project = await watched();
    await project.generate(devices({ c: TEXT }));
    project.migrations.push(expand(sql('ALTER TABLE devices ADD COLUMN d text')));

    expect(await project.logged('UPDATE devices SET a = a, c = c, d = d')).toEqual([]);
    expect(await project.logged('UPDATE devices SET c = 1', 'UPDATE devices SET d = 1')).toEqual([
      '1',
      '1',
    ]);
    expect(await project.faults(devices({ c: TEXT, d: TEXT }))).toEqual([]);
  });

  it('can lose and rename columns, and logs what a migration updates', async () => {
    using project = await watched();
    const plan = await project.generate([table('devices', { a: TEXT })]);
    project.migrations.push(sql('ALTER TABLE devices RENAME a TO c', 'UPDATE devices SET c = 1'));

    expect(plan.migrations.map(({ kind }) => kind)).toEqual(['contract']);
    expect(plan.warnings.join()).not.toContain('trigger');
    expect(await project.logged('UPDATE devices SET c = 1')).toEqual(['1']);
    expect(await project.faults([table('devices', { c: TEXT })])).toEqual([]);
  });
});

describe.each([undefined, { columns: ['a'] }])('a table that is watched with %j', (options) => {
  it('keeps its triggers in a rebuild, which causes a reset because it can change values', async () => {
    using project = await watched(options);
    const next = devices({ a: { type: 'text', default: 'filled' } });
    await project.generate(next);

    expect(await project.logged(`UPDATE devices SET a = 'x'`)).toEqual(['reset', '1']);
    expect(await project.faults(next)).toEqual([]);
  });

  it('causes a reset if one upgrade stops and resumes the watch', async () => {
    using project = await watched(options);
    project.migrations.push(
      sql('DROP TRIGGER cluster_changes_devices_update', `UPDATE devices SET a = 'unseen'`),
      watchTable('devices', options),
    );

    expect(await project.logged()).toEqual(['reset']);
  });

  it('accepts an online rebuild and a cascading foreign key', async () => {
    using project = await watched(options);
    const owner = { type: 'many-to-one', target: 'owners', onDelete: 'CASCADE' } as const;
    const columns = { a: { ...TEXT, default: 'new' }, b: TEXT };
    await project.generate([table('owners'), ...devices()]);
    const { migrations } = await project.generate([
      table('owners'),
      table('devices', columns, { relations: { owner } }),
    ]);
    await project.logged('INSERT INTO owners VALUES (7)', 'UPDATE devices SET ownerId = 7');

    expect(migrations.map(({ kind }) => kind)).toEqual(['expand']);
    expect(await project.logged('DELETE FROM owners')).toEqual(['1']);
  });

  it('needs watchTable() again after a rename', async () => {
    using project = await watched(options);
    project.classes = [];
    const next = [{ ...devices()[0], tableName: 'machines' }];
    await project.generate(next, { rename: ['devices=machines'] });
    const call = options ? "watchTable('machines', { columns: ['a'] })" : "watchTable('machines')";
    expect(await project.faults(next)).toEqual([
      expect.stringContaining(`Append this line to the migrations: ${call},`),
    ]);

    project.migrations.push(watchTable('machines', options));

    expect(await project.faults(next)).toEqual([]);
    expect(await project.logged('UPDATE machines SET a = 1')).toEqual(['reset', '1']);
  });

  it('needs watchTable() again after a handwritten rebuild', async () => {
    using project = await watched(options);
    project.migrations.push(
      sql(
        'CREATE TABLE copy (id integer PRIMARY KEY AUTOINCREMENT NOT NULL, a text, b text)',
        'INSERT INTO copy SELECT * FROM devices',
        'DROP TABLE devices',
        'ALTER TABLE copy RENAME TO devices',
      ),
    );
    expect((await project.faults(devices())).join()).toContain('which is not watched');

    project.migrations.push(expand(watchTable('devices', options)));

    expect(await project.faults(devices())).toEqual([]);
    expect(await project.logged()).toEqual(['reset']);
  });
});

describe('the keys that are stored when a migration', () => {
  const STORED = `SELECT row_key AS key FROM cluster_changes WHERE row_key IS NOT NULL
    UNION ALL SELECT unique_key FROM cluster_jobs`;
  async function withStoredKeys() {
    const project = await watched();
    project.migrations.push(sql(`UPDATE devices SET a = 'serial'`));
    await project.query(`INSERT INTO cluster_jobs (id, name, state, priority, created_at, run_at, unique_key)
      VALUES ('a', 'reconcile:devices:flash', 'waiting', 0, 0, 0, '1'), ('b', 'other', 'waiting', 0, 0, 0, 'other')`);
    return project;
  }

  it('changes the primary key are discarded', async () => {
    using project = await withStoredKeys();
    const next = devices({ id: { type: 'integer' }, a: { type: 'text', primary: true } });
    const { problems } = await project.generate(next);
    expect(problems).toEqual([expect.stringContaining("append watchTable('devices'),")]);
    project.migrations.push(watchTable('devices'));

    expect(await project.query(STORED)).toEqual([{ key: 'other' }]);
    expect(await project.faults(next)).toEqual([]);
    expect((await project.logged('DELETE FROM devices')).at(-1)).toBe("'serial'");
  });

  it.each([
    [
      'rebuilds the table',
      (project) => project.generate(devices({ b: { ...TEXT, default: 'b' } })),
    ],
    [
      'renames the key',
      (project) => project.migrations.push(sql('ALTER TABLE devices RENAME id TO n')),
    ],
  ])('%s stay', async (_, migrate) => {
    using project = await withStoredKeys();
    await migrate(project);

    expect(await project.query(STORED)).toEqual([{ key: '1' }, { key: '1' }, { key: 'other' }]);
  });
});

describe('the option columns', () => {
  it('can grow in an expand, and shrink only in a contract', async () => {
    using project = await watched({ columns: ['a'] });
    project.migrations.push(expand(watchTable('devices', { columns: ['b', 'a'] })));
    project.migrations.push(expand(watchTable('devices')));
    expect(await project.faults(devices())).toEqual([]);

    project.migrations.push(expand(watchTable('devices', { columns: ['b'] })));

    expect(await project.faults(devices())).toEqual([
      expect.stringContaining('changes the trigger "cluster_changes_devices_update"'),
    ]);
  });

  it('keeps the generator from dropping a watched column', async () => {
    using project = await watched({ columns: ['a', 'b'] });
    const next = [table('devices', { a: TEXT })];
    await expect(project.generate(next)).rejects.toThrow(
      `append contract(watchTable('devices', { columns })) with the other columns`,
    );

    project.migrations.push(contract(watchTable('devices', { columns: ['a'] })));
    await project.generate(next);

    expect(await project.faults(next)).toEqual([]);
    expect(await project.logged('UPDATE devices SET a = 1')).toEqual(['reset', '1']);
  });

  it('follows a renamed column', async () => {
    using project = await watched({ columns: ['a'] });
    const next = [table('devices', { c: TEXT, b: TEXT })];
    await project.generate(next, { rename: ['devices.a=c'] });
    await project.logged();

    expect(await project.faults(next)).toEqual([]);
    expect(await project.logged('UPDATE devices SET b = 1', 'UPDATE devices SET c = 1')).toEqual([
      '1',
    ]);
  });
});

/** Appends the line at the end of `message` to the migrations. @returns its columns */
function paste(project: Project, message: string): string[] {
  const [, name, list] = /expand\(watchTable\('(\w+)', { columns: (.*) }\)\),$/.exec(message);
  const columns = JSON.parse(list.replaceAll("'", '"'));
  project.migrations.push(expand(watchTable(name, { columns })));
  return columns;
}

const AUTOMATIC = {
  updatedAt: { type: 'datetime', updateDate: true },
  version: { type: 'integer', version: true, default: 1 },
} as const;

describe('the suggested line', () => {
  const place = new EntitySchema({ name: 'Place', columns: { city: TEXT, ...AUTOMATIC } });
  const owners = (relation) => [
    table('devices', {}, { relations: { owner: { target: 'owners', ...relation } } }),
    table('owners'),
  ];

  it.each([
    [
      'database names, and the delete date',
      [
        table('devices', {
          a: { ...TEXT, name: 'a_name' },
          ...AUTOMATIC,
          gone: { type: 'datetime', nullable: true, deleteDate: true },
        }),
      ],
      ['a_name', 'gone'],
    ],
    ['the key if no other column counts', [table('devices', AUTOMATIC)], ['id']],
    [
      'no generated or virtual column',
      devices({
        upper: { ...TEXT, asExpression: 'upper(a)', generatedType: 'VIRTUAL' },
        one: { type: 'integer', virtualProperty: true, query: () => 'SELECT 1' },
      }),
      ['a', 'b'],
    ],
    [
      'embedded columns',
      [table('devices', {}, { embeddeds: { place: { schema: place } } })],
      ['placeCity'],
    ],
    ['a join column', owners({ type: 'many-to-one' }), ['ownerId']],
    [
      'the key of a join table',
      owners({ type: 'many-to-many', joinTable: { name: 'links' } }),
      ['devicesId', 'ownersId'],
      'links',
    ],
  ])('has %s', async (_, entities, expected, name = 'devices') => {
    using project = Object.assign(await watched(), {
      migrations: [],
      classes: [provider(OnChange(name), () => undefined)],
    });
    const { problems } = await project.generate(entities);

    expect(paste(project, problems[0])).toEqual(expected);
    expect(await project.faults(entities)).toEqual([]);
  });

  it('has the columns of all entities that share the table', async () => {
    class Device {}
    class Router extends Device {}
    class Sensor extends Device {}
    const child = (target, columns) => ({
      name: target.name,
      target,
      type: 'entity-child',
      columns,
    });
    const inheritance = { pattern: 'STI', column: { name: 'kind', type: 'text' } };
    const entities = [
      table('devices', {}, { name: 'Device', target: Device, inheritance }),
      child(Router, { ports: TEXT }),
      child(Sensor, { unit: TEXT }),
    ];
    using project = Object.assign(await watched(), {
      migrations: [],
      classes: [provider(OnChange(Router), () => undefined)],
    });
    const { problems } = await project.generate(entities);

    expect(paste(project, problems[0]).toSorted()).toEqual(['kind', 'ports', 'unit']);
    expect(await project.faults(entities)).toEqual([]);
  });
});

describe('the generator', () => {
  it('mentions the new columns that a watch omits, and the check still passes', async () => {
    using project = await watched({ columns: ['a'] });
    const next = devices({ c: TEXT, d: TEXT, ...AUTOMATIC });

    const { notes } = await project.generate(next);

    expect(notes).toEqual([expect.stringContaining('the new column "c" and "d".')]);
    expect(await project.plan(next)).toMatchObject({ problems: [], differences: [], notes: [] });
    expect(paste(project, notes[0])).toEqual(['a', 'c', 'd']);
    expect(await project.faults(next)).toEqual([]);
    await project.logged();
    expect(await project.logged('UPDATE devices SET d = 1')).toEqual(['1']);
  });

  it.each([
    ['a watch without columns', undefined, devices({ c: TEXT })],
    ['an update date and a version', { columns: ['a'] }, devices(AUTOMATIC)],
    [
      'a renamed column',
      { columns: ['a'] },
      [table('devices', { a: TEXT, c: TEXT })],
      { rename: ['devices.b=c'] },
    ],
  ])('has no note for %s', async (_, options, next, request = {}) => {
    using project = await watched(options);

    expect((await project.generate(next, request)).notes).toEqual([]);
  });
});

describe('bad input', () => {
  it("fails the check if a handler's table is new or not watched", async () => {
    using project = Object.assign(await watched(), { migrations: [] });
    const steps =
      "Add these imports: import { expand } from '@microcluster/nest'; import { watchTable } from '@microcluster/services/changes'; " +
      "Leave out the columns that a handler writes, and append this line to the migrations: expand(watchTable('devices', { columns: ['a', 'b'] })),";

    const { problems } = await project.generate(devices());

    expect(problems).toEqual([expect.stringContaining(`creates the table. ${steps}`)]);
    expect(await project.faults(devices())).toEqual([
      expect.stringContaining(`is not watched. ${steps}`),
    ]);
    expect((await project.plan(devices({ c: TEXT }))).problems).toEqual([
      expect.stringMatching(/creates the entity's new columns.*\['a', 'b', 'c'\]/),
    ]);
  });

  it.each([
    ['device', undefined, 'there is no table "device"'],
    ['v', undefined, 'A view or a virtual table cannot be watched'],
    ['f', undefined, 'A view or a virtual table cannot be watched'],
    ['n', undefined, 'has no primary key'],
    ['devices', { columns: ['x'] }, 'has no column "x". Choose from "id", "a", "b"'],
  ])('fails the migration: %s %j', async (name, options, message) => {
    using project = await watched();
    project.migrations.push(
      sql(
        'CREATE VIEW v AS SELECT 1',
        'CREATE VIRTUAL TABLE f USING fts5 (a)',
        'CREATE TABLE n (a)',
      ),
      watchTable(name, options),
    );

    await expect(project.plan(devices())).rejects.toThrow(message);
  });

  it('fails the migration without the module', async () => {
    using project = await watched();
    project.features = [];

    await expect(project.plan(devices())).rejects.toThrow('needs ClusterChangesModule.forRoot()');
  });

  it('fails the call', () => {
    expect(() => watchTable(undefined)).toThrow('table name in watchTable()');
    expect(() => watchTable('t', { columns: [] })).toThrow('list only the primary key');
    expect(() => watchTable('t', { columns: 'a' })).toThrow('must be a list of names');
    expect(() => watchTable('t', ['a'])).toThrow('options of watchTable()');
  });
});
