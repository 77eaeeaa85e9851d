/** Rows that REPLACE deletes, for which SQLite runs no delete trigger. SQLite's own result is the oracle. */
import { MicroclusterModule } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { appModule, of } from '../services.fixture.js';
import { reconciling, start, startReleases, statements } from './changes.fixture.js';
import { CHANGES_FEATURE } from './changes.module.js';
import { ClusterChangesModule, watchTable } from './index.js';
import { checkSchema } from './watch-problems.js';

const REFUSAL = 'that row would never be reconciled';
const ID = 'id INTEGER PRIMARY KEY';

/** The definition of a table with the columns `id`, `a` and `b`, and that of its index. `$` stands for its name. */
const SCHEMAS = {
  only_key: [`(${ID}, a, b)`],
  only_text_key: ['(id TEXT NOT NULL PRIMARY KEY, a, b)'],
  columns: [`(${ID}, a UNIQUE, b TEXT UNIQUE)`],
  conflict_clause: [`(${ID}, a UNIQUE ON CONFLICT REPLACE, b)`],
  composite: [
    `(id TEXT, a INTEGER, b, PRIMARY KEY (b, id), UNIQUE (a, b) ON CONFLICT REPLACE) WITHOUT ROWID`,
  ],
  collated_key: ['(id TEXT NOT NULL, a, b, PRIMARY KEY (id COLLATE NOCASE) ON CONFLICT REPLACE)'],
  partial: [`(${ID}, a, b INTEGER)`, `(a) WHERE $.b >= 1.5`],
  expression: [`(${ID}, a, b)`, `(lower(a))`],
  'odd "name\'': [`(${ID}, a TEXT COLLATE RTRIM UNIQUE ON CONFLICT REPLACE, b, rowid)`],
};
const VALUES = ['NULL', '1', '2', `'1'`, `'x'`, `'X'`, `'x '`, `x'00'`];

const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;

/** Repeatable random writes. */
function* writesTo(name: string, count: number) {
  let state = 1;
  const pick = (list) => list[(state = (state * 48_271) % 2_147_483_647) % list.length];
  const table = quoted(name);
  const ids = SCHEMAS[name][0].includes(ID) ? ['NULL', -1, 1, 2, 3, 4] : VALUES.slice(1);
  const row = () => `(${pick(ids)}, ${pick(VALUES)}, ${pick(VALUES)})`;
  const into = () => `INTO ${table} (id, a, b) VALUES ${row()}`;
  const set = () => `${pick(['a', 'b'])} = ${pick(VALUES)}`;
  const where = () => `WHERE ${pick(['true', `id = ${pick(ids)}`, `id = ${pick(ids)}`])}`;
  for (let at = 0; at < count; at += 1) {
    yield pick([
      () => `INSERT ${into()}`,
      () => `REPLACE ${into()}`,
      () => `WITH n AS (SELECT 1) insert or replace ${into()}, ${row()}`,
      () => `INSERT ${into()} ON CONFLICT DO UPDATE SET a = a`,
      () => `UPDATE ${table} SET ${set()} ${where()}`,
      () => `UPDATE OR REPLACE main.${table} SET ${set()} ${where()}`,
      () => `UPDATE OR REPLACE ${table} SET id = ${pick(ids)} ${where()}`,
    ])();
  }
}

/** Runs the statements. @returns the keys that they have logged */
async function logged({ sql }, ...list: string[]): Promise<string[]> {
  const [{ head }] = await sql('SELECT coalesce(max(revision), 0) AS head FROM cluster_changes');
  for (const statement of list) await sql(statement);
  const rows = await sql('SELECT row_key FROM cluster_changes WHERE revision > ?', [head]);
  return rows.map(({ row_key: key }) => key);
}

describe.each(['sqlite', 'dqlite'] as const)('on %s', (engine) => {
  let cluster;
  beforeAll(async () => {
    const migration = async (sql) => {
      for (const [name, [table, index]] of Object.entries(SCHEMAS)) {
        const execute = (text) => sql.execute(text.replaceAll('$', quoted(name)));
        await execute(`CREATE TABLE $ ${table}`);
        await watchTable(name, { columns: ['id'] })(sql);
        if (index) await execute(`CREATE UNIQUE INDEX ${name}_index ON $ ${index}`);
      }
    };
    cluster = await TestCluster.create(
      () => appModule({ imports: [ClusterChangesModule.forRoot()] }, { migrations: [migration] }),
      { members: 1, engine },
    );
  });
  afterAll(() => cluster?.close());

  it.each(Object.keys(SCHEMAS))('logs each key that comes or goes: %s', async (name) => {
    const member = of(cluster.member(1));
    const key = name === 'composite' ? `quote(b) || ',' || quote(id)` : 'quote(id)';
    const keys = async () =>
      new Set((await member.sql(`SELECT ${key} AS k FROM ${quoted(name)}`)).map(({ k }) => k));
    const refused = new Set();
    for (const write of writesTo(name, 80)) {
      const before = await keys();
      const log = await logged(member, write).catch((error) => {
        if (error.message.includes(REFUSAL)) refused.add(/replace/i.test(write));
        else if (!/constraint failed|datatype mismatch/.test(error.message)) throw error;
        return [];
      });
      const changed = before.symmetricDifference(await keys());
      expect([...changed.difference(new Set(log))], write).toEqual([]);
    }
    expect([...refused]).toEqual(name.startsWith('only_') ? [] : [true]);
  });

  it('refuses REPLACE in a batch, in a transaction and from an operator', async () => {
    const { db, sql, admin } = of(cluster.member(1));
    const evict = `REPLACE INTO Columns VALUES (2, 'same', NULL)`;
    await sql('DELETE FROM columns');

    await db.transaction(async (manager) => {
      const [refused] = await Promise.allSettled([
        manager.query(evict),
        manager.query(`INSERT INTO columns VALUES (1, 'same', NULL)`),
      ]);
      expect(refused.reason.message).toContain(REFUSAL);
    });
    await expect(db.batch([{ sql: 'DELETE FROM columns' }, { sql: evict }])).rejects.toThrow(
      REFUSAL,
    );
    await expect(admin().sql(evict)).rejects.toThrow(REFUSAL);

    expect(await sql('SELECT id FROM columns')).toEqual([{ id: 1 }]);
  });

  it('refuses REPLACE while the table has an index that no migration has created', async () => {
    const { sql } = of(cluster.member(1));
    const replace = `REPLACE INTO only_key VALUES (1, 1, 1)`;
    await sql('DELETE FROM only_key');
    await sql(replace);

    await sql('CREATE UNIQUE INDEX later ON only_key (b)');
    await expect(sql(replace)).rejects.toThrow(REFUSAL);

    await sql('DROP INDEX later');
    await sql(replace);
  });
});

const FILL = `INSERT INTO devices (id, firmware) VALUES (1, 'a'), (2, 'b')`;
const EVICT = `REPLACE INTO devices (id, firmware) VALUES (3, 'A')`;
const onLog = (write: string) =>
  statements(`CREATE TRIGGER on_log AFTER INSERT ON log BEGIN ${write}; END`);
const WRITE_LOG = `INSERT INTO log VALUES ('')`;

it('runs the reconciler for a row that a trigger of another table evicts', async () => {
  const { sql, seen, untilIdle } = await reconciling(undefined, {}, { later: [onLog(EVICT)] });
  await sql(FILL);
  await untilIdle();
  seen.length = 0;

  await sql(WRITE_LOG);

  await untilIdle();
  expect(seen.toSorted()).toEqual([1, 3]);
});

it.each([
  [`INSERT OR IGNORE INTO "devices" (firmware) VALUES ('a')`, true],
  [`UPDATE devices SET firmware = 'a' WHERE id = 2`, true],
  [`UPDATE devices SET status = 'on' WHERE firmware = 'a'`, false],
])('checks a REPLACE that a trigger inherits: %s', async (write, isRefused) => {
  const { sql } = await start({ later: [onLog(write)] });
  await sql(FILL);

  const error = await sql(`REPLACE INTO log VALUES ('')`).catch((it) => it.message);

  expect(String(error).includes(REFUSAL)).toBe(isRefused);
  expect(await sql('SELECT id FROM devices')).toHaveLength(2);
});

it('logs nothing for a conflict that evicts no row', async () => {
  const member = await start();
  await member.sql(FILL);

  expect(await logged(member, `INSERT OR IGNORE INTO devices (firmware) VALUES ('a')`)).toEqual([]);
});

it('reports a trigger whose evictions it cannot log', async () => {
  const index = statements('CREATE UNIQUE INDEX by_status ON devices (lower(status))');
  const { db } = await start({ later: [index, onLog(EVICT)] });

  const problems = await checkSchema(db.manager, []);

  expect(problems.get('devices')).toContain('"by_status"');
});

it('restores a backup from before a migration has added a trigger that evicts', async () => {
  const backup = await (await start()).backUp();
  const member = await start({ later: [onLog(EVICT)] });

  await member.admin().restore(backup);

  await member.sql(FILL);
  expect(await logged(member, WRITE_LOG)).toContain('1');
});

it("logs a trigger's evictions on a member with the previous release, once another member is upgraded", async () => {
  const feature = {
    ...CHANGES_FEATURE,
    migrations: CHANGES_FEATURE.migrations.slice(0, 4),
    beforeMigrations: undefined,
  };
  const later = [onLog(EVICT)];
  const previous = { imports: [MicroclusterModule.forFeature(feature)], later };
  const { first, restart } = await startReleases(previous, { members: 2 });
  await first.sql(FILL);

  await restart(2, { later });

  expect(await logged(first, WRITE_LOG)).toContain('1');
});

it.each([
  ['evicts', [statements(EVICT)], ['3', '1']],
  ['deletes', [statements('DELETE FROM devices WHERE id = 1')], ['1']],
  [
    'leaves out of a rebuild',
    [
      statements(
        'CREATE TABLE copy (id INTEGER PRIMARY KEY, firmware TEXT, status TEXT)',
        'INSERT INTO copy SELECT * FROM devices WHERE id <> 1',
        'DROP TABLE devices',
        'ALTER TABLE copy RENAME TO devices',
      ),
      watchTable('devices'),
    ],
    [null, '1'],
  ],
])('logs a row that a migration %s', async (_, later, expected) => {
  const { first, restart } = await startReleases({}, { members: 1, engine: 'sqlite' });
  await first.sql(FILL);
  const [{ head }] = await first.sql('SELECT max(revision) AS head FROM cluster_changes');

  const { sql } = await restart(1, { later });

  const rows = await sql('SELECT row_key FROM cluster_changes WHERE revision > ?', [head]);
  expect(rows.map(({ row_key: key }) => key)).toEqual(expected);
});
