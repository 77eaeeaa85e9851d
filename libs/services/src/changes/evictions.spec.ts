/** Rows that REPLACE deletes, for which SQLite runs no delete trigger. SQLite's own result is the oracle. */
import { MicroclusterModule } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { appModule, of } from '../services.fixture.js';
import { reconciling, start, startReleases, statements } from './changes.fixture.js';
import { CHANGES_FEATURE } from './changes.module.js';
import { EvictionUpkeep } from './eviction-upkeep.js';
import { ClusterChangesModule, watchTable } from './index.js';

const REFUSAL = 'would replace a row of the watched table';
const ID = 'id INTEGER PRIMARY KEY';

/** The definition of a table with the columns `id`, `a` and `b`, and that of its index. `$` stands for its name. */
const SCHEMAS = {
  columns: [`(${ID}, a UNIQUE, b TEXT UNIQUE)`],
  conflict_clause: [`(${ID}, a UNIQUE ON CONFLICT REPLACE, b)`],
  composite: [`(id TEXT, a INTEGER, b, PRIMARY KEY (b, id), UNIQUE (a, b)) WITHOUT ROWID`],
  collated_key: ['(id TEXT NOT NULL, a, b, PRIMARY KEY (id COLLATE NOCASE))'],
  collated: [`(${ID}, a TEXT COLLATE RTRIM UNIQUE, b)`, '(b COLLATE NOCASE DESC)'],
  partial: [`(${ID}, a, b INTEGER)`, `(a) WHERE $.b >= 1.5 -- a comment (`],
  expression: [`(${ID}, a, b)`, `(lower([a]) DESC, /* ), */ coalesce("b", ',)') || '')`],
  affinity: [
    `(${ID}, a TEXT, b TEXT CHECK (b COLLATE RTRIM <> 'z') COLLATE NOCASE)`,
    `(CASE WHEN a = 1 THEN 0 WHEN b = 'x' THEN 1 END)`,
  ],
  generated: [`(${ID}, a, b, c AS (lower(a) || b) UNIQUE)`],
  'odd "name\'': [`(${ID}, a UNIQUE, b, rowid)`],
  own_cascade: [`(${ID}, a UNIQUE, b UNIQUE, c DEFAULT 1 REFERENCES $ ON DELETE SET NULL)`],
  default_for_null: [`(${ID}, a NOT NULL DEFAULT 'x' UNIQUE, b)`],
  derived_from_rowid: [`(${ID}, a, b)`, '(id % 3)'],
};
const MAY_REFUSE = ['default_for_null', 'derived_from_rowid'];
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
      () => `INSERT OR REPLACE ${into()}, ${row()}`,
      () => `INSERT OR IGNORE ${into()}, ${row()}, ${row()}`,
      () => `INSERT ${into()} ON CONFLICT DO UPDATE SET a = a`,
      () => `UPDATE OR REPLACE ${table} SET ${set()} ${where()}`,
      () => `UPDATE OR REPLACE ${table} SET id = ${pick(ids)} ${where()}`,
      () => `UPDATE OR IGNORE ${table} SET ${set()} ${where()}`,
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
    const migrations = Object.entries(SCHEMAS).map(([name, [table, index]]) => async (sql) => {
      const execute = (text) => sql.execute(text.replaceAll('$', quoted(name)));
      await execute(`CREATE TABLE $ ${table}`);
      await watchTable(name, { columns: ['id'] })(sql);
      if (index) await execute(`CREATE UNIQUE INDEX ${name}_index ON $ ${index}`);
    });
    const all = async (sql) => {
      for (const migration of migrations) await migration(sql);
    };
    cluster = await TestCluster.create(
      () => appModule({ imports: [ClusterChangesModule.forRoot()] }, { migrations: [all] }),
      { members: 1, engine },
    );
  });
  afterAll(() => cluster?.close());

  it.each(Object.keys(SCHEMAS))('logs exactly the keys that come and go: %s', async (name) => {
    const member = of(cluster.member(1));
    const key = name === 'composite' ? `quote(b) || ',' || quote(id)` : 'quote(id)';
    const keys = async () =>
      new Set((await member.sql(`SELECT ${key} AS k FROM ${quoted(name)}`)).map(({ k }) => k));
    let removals = 0;
    for (const write of writesTo(name, 150)) {
      const before = await keys();
      const log = await logged(member, write).catch((error) => {
        const isRefused = MAY_REFUSE.includes(name) && error.message.includes(REFUSAL);
        if (isRefused || /constraint failed|datatype mismatch/.test(error.message)) return [];
        throw error;
      });
      const after = await keys();
      const changed = before.symmetricDifference(after);
      expect([...changed.difference(new Set(log))], write).toEqual([]);
      // A write that conflicts but evicts nothing must not wake a handler.
      const unchanged = log.filter((it) => !changed.has(it));
      expect(/IGNORE|DO UPDATE/.test(write) ? unchanged : [], write).toEqual([]);
      removals += before.difference(after).size;
    }
    expect(removals).toBeGreaterThan(0);
  });

  it('refuses an eviction through an index that no migration has created, and logs it after the next check', async () => {
    const member = of(cluster.member(1));
    const evict = `REPLACE INTO conflict_clause VALUES (2, 2, 'same')`;
    await member.db.transaction(async () => {
      await logged(
        member,
        'DELETE FROM conflict_clause',
        'create  unique index later ON conflict_clause (b)',
        `INSERT INTO conflict_clause VALUES (1, 1, 'same')`,
        `INSERT OR IGNORE INTO conflict_clause VALUES (3, 3, 'same')`,
        `REPLACE INTO conflict_clause VALUES (1, 1, 'same'), (3, 3, 'other')`,
      );
      await expect(member.sql(evict)).rejects.toThrow(REFUSAL);
      await expect(member.sql(`UPDATE OR REPLACE conflict_clause SET b = 1`)).rejects.toThrow(
        REFUSAL,
      );
    });

    await member.get(EvictionUpkeep).step();

    expect((await logged(member, evict)).toSorted()).toEqual(['1', '2']);
  });
});

const FILL = `INSERT INTO devices (id, firmware) VALUES (1, 'a'), (2, 'b')`;
const EVICT = `REPLACE INTO devices (id, firmware) VALUES (3, 'A')`;

it('runs the reconciler for a row that a trigger of another table evicts', async () => {
  const later = [statements(`CREATE TRIGGER evict AFTER INSERT ON log BEGIN ${EVICT}; END`)];
  const { sql, seen, untilIdle } = await reconciling(undefined, {}, { later });
  await sql(FILL);
  await untilIdle();
  seen.length = 0;

  await sql(`INSERT INTO log VALUES ('')`);

  await untilIdle();
  expect(seen.toSorted()).toEqual([1, 3]);
});

it('logs a row that is evicted through its rowid', async () => {
  const later = [statements('CREATE TABLE t (id TEXT PRIMARY KEY)'), watchTable('t')];
  const member = await start({ later });
  await member.sql(`INSERT INTO t (rowid, id) VALUES (1, 'a'), (2, 'b')`);

  expect(await logged(member, `UPDATE OR REPLACE t SET rowid = 1 WHERE id = 'b'`)).toEqual(["'a'"]);
  expect(await logged(member, `REPLACE INTO t (rowid, id) VALUES (1, 'c')`)).toContain("'b'");
});

it('keeps only a few of the conflicts that evict nothing', async () => {
  const { sql } = await start();
  await sql(FILL);
  await sql(`INSERT OR IGNORE INTO devices (firmware) SELECT 'a' FROM json_each(?)`, [
    JSON.stringify(Array(100).fill(0)),
  ]);
  expect(await sql('SELECT id FROM cluster_conflicts')).toHaveLength(9);
});

it('keeps its triggers in a restore, and needs no update afterward', async () => {
  const member = await start();
  await member.sql(FILL);
  await member.admin().restore(await member.backUp());
  const transaction = vi.spyOn(member.db, 'transaction');

  expect(await logged(member, EVICT)).toContain('1');
  await member.get(EvictionUpkeep).step();
  expect(transaction).not.toHaveBeenCalled();
});

it('restores a backup from before a migration has added a unique index', async () => {
  const backup = await (await start()).backUp();
  const member = await start({
    later: [statements('CREATE UNIQUE INDEX status ON devices (status)')],
  });

  await member.admin().restore(backup);

  await member.sql(`INSERT INTO devices (id, status) VALUES (1, 'on')`);
  expect(await logged(member, `REPLACE INTO devices (id, status) VALUES (2, 'on')`)).toContain('1');
});

it('logs the evictions of a member with the previous release, once another member is upgraded', async () => {
  const migrations = CHANGES_FEATURE.migrations.slice(0, 4);
  const previous = { imports: [MicroclusterModule.forFeature({ ...CHANGES_FEATURE, migrations })] };
  const { first, restart } = await startReleases(previous, { members: 2 });
  await first.sql(FILL);

  await restart(2, {});

  expect(await logged(first, EVICT)).toContain('1');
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
