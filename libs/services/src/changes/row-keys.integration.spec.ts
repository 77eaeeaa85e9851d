/** A key must equal what TypeORM reads from the row, and find that row again. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { TestCluster } from '@microcluster/testing';
import { EntitySchema, Table } from 'typeorm';
import { expect, it } from 'vitest';
import { appModule, of } from '../services.fixture.js';
import { provider, watch } from './changes.fixture.js';
import { ChangeFeed, ClusterChangesModule, ExternalKeys, Reconcile, watchTable } from './index.js';
import { RESTART_LISTINGS } from './reconciler-jobs.js';

const TEXTS = [
  '',
  ' ',
  "it's",
  "','",
  'X',
  "X'00'",
  '7',
  'NULL',
  'a\nb',
  '"',
  'ü😀',
  'k'.repeat(999),
];
const UUID = '0b9c8f6e-3c1a-4c5e-9f0a-2d7e6b1a4c3d';
const reverse = (text) => Array.from(text).toReversed().join('');
const reversed = { to: reverse, from: reverse };

/** The primary columns of each table, and the keys of its rows. */
const CASES = {
  integers: [{ id: { type: 'integer' } }, [0, -1, 2 ** 31 - 1].map((id) => ({ id }))],
  bigints: [{ id: { type: 'bigint' } }, ['5', '9223372036854775807'].map((id) => ({ id }))],
  Texts: [{ id: { type: 'varchar', length: 999 } }, TEXTS.slice(1).map((id) => ({ id }))],
  uuids: [{ id: { type: 'uuid', generated: 'uuid' } }, [{ id: UUID }]],
  floats: [{ id: { type: 'double precision' } }, [0.1 + 0.2, 1e-7, 3, 1e300].map((id) => ({ id }))],
  blobs: [{ id: { type: Buffer } }, [{ id: Buffer.from([0, 39, 44, 255]) }]],
  times: [{ id: { type: Date } }, [{ id: new Date('2030-01-02T03:04:05Z') }]],
  transformed: [{ id: { type: 'varchar', transformer: reversed } }, [{ id: 'abc' }]],
  'odd "name"': [
    {
      b: { type: 'varchar', length: 999, name: 'select' },
      a: { type: Boolean },
      c: { type: 'date' },
    },
    TEXTS.map((b) => ({ a: b.length > 1, b, c: '2030-01-02' })),
  ],
};

const primary = (columns) =>
  Object.fromEntries(Object.entries(columns).map(([name, it]) => [name, { ...it, primary: true }]));

function entities() {
  const place = new EntitySchema({
    name: 'place',
    columns: primary({ rack: { type: Number }, slot: { type: Number } }),
  });
  const embedded = new EntitySchema({
    name: 'embedded',
    columns: {},
    embeddeds: { place: { schema: place } },
  });
  return [
    ...Object.entries(CASES).map(([name, [columns, rows]]) => ({
      entity: new EntitySchema({ name, tableName: name, columns: primary(columns) }),
      rows,
    })),
    { entity: embedded, rows: [{ place: { rack: 1, slot: 2 } }] },
  ];
}

const createTables = (tables) =>
  class CreateTables1700000000000 {
    async up(runner) {
      const { dataSource } = runner;
      for (const { entity } of tables) {
        const table = Table.create(dataSource.getMetadata(entity), dataSource.driver);
        table.columns = table.columns.toReversed();
        await runner.createTable(table);
      }
    }
  };

it.each([
  ['dqlite', undefined],
  ['sqlite', undefined],
  ['dqlite', 'postgres'],
  ['dqlite', 'mysql'],
])('yields and reconciles every kind of key on %s, ported from %s', async (engine, portedFrom) => {
  const tables = entities().map((it) => ({ ...it, reconciled: [], outside: [] }));
  const providers = tables.flatMap(({ entity, reconciled, outside }, at) => [
    provider(Reconcile(entity), ({ key }) => void reconciled.push(key), `Handler${at}`),
    provider(ExternalKeys(entity), () => outside, `Lister${at}`),
  ]);
  const application = appModule(
    { imports: [ClusterChangesModule.forRoot()], providers },
    {
      entities: tables.map(({ entity }) => entity),
      migrations: [createTables(tables), ...tables.map((it) => watchTable(it.entity.options.name))],
      typeorm: { portedFrom },
    },
  );
  await using cluster = await TestCluster.create(application, { members: 1, daemon: { engine } });
  const member = of(cluster.member(1));

  for (const { entity, rows, reconciled, outside } of tables) {
    const repository = member.get(DqliteDataSource).getRepository(entity);
    const next = watch(member, {}, entity);
    await next();
    await repository.insert(rows);

    const { keys } = await next();
    const found = await Promise.all(keys.map((key) => repository.findOneByOrFail(key)));
    expect(found).toHaveLength(rows.length);
    expect(keys).toEqual(found.map((row) => ({ ...row })));
    await expect.poll(() => reconciled).toEqual(expect.arrayContaining(keys));
    outside.push(...keys);
    await repository.clear();
  }

  const settle = () =>
    member.get(ChangeFeed).waitForReconcilers(
      tables.map(({ entity }) => entity),
      { timeoutMs: 60_000 },
    );
  await settle();
  for (const { reconciled } of tables) reconciled.length = 0;
  await member.sql(RESTART_LISTINGS);
  expect(await settle()).toEqual({ failed: [], timedOut: false });
  for (const { reconciled, outside } of tables)
    expect(new Set(reconciled)).toEqual(new Set(outside));
});
