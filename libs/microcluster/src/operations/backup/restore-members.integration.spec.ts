/** A restore and an import match members by name. */
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { splitStatements } from '@microcluster/dqlite/internal';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ENGINES, type OpenDatabase } from '../../database/engine/engines.fixture.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { inBulkTransaction } from '../../database/sql/bulk-transaction.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { importDatabase } from '../import/import-database.js';
import { writeTextBackup } from './legacy/text-backup.fixture.js';
import { previewContents } from './preview-contents.js';
import { restoreBackup } from './restore-backup.js';
import { inspectBackup, previewRestore } from './restore-plan.js';
import { takeBackup } from './take-backup.js';

const { signal } = new AbortController();
const MEMBERS = 'core_cluster_members';
const MEMBER = `REFERENCES ${MEMBERS}`;
const SETTINGS = `CREATE TABLE t (m INTEGER PRIMARY KEY ${MEMBER} ON DELETE CASCADE, owner TEXT);
  INSERT INTO t SELECT id, name FROM ${MEMBERS};`;

describe.each(ENGINES)('the members of a backup on $name', ({ open }) => {
  let database: OpenDatabase;
  let directory: string;
  let file: string;
  let migrations: string[];
  beforeEach(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'members-'));
    file = path.join(directory, 'backup');
    database = await open();
    migrations = [];
    await migrate(database.dataSource);
    await setMembers('a', 'b', 'c');
  });
  afterEach(async () => {
    await database.close();
    await rm(directory, { recursive: true });
  });

  const versions = () => ({ internal: INTERNAL_VERSION, external: migrations.length });
  const select = async (sql: string) => (await database.engine.run(sql)).rows;
  const run = (script: string) =>
    inBulkTransaction(database.engine, signal, async (connection) => {
      for (const { sql } of splitStatements(script)) await connection.run(sql);
    });

  function migrate(dataSource) {
    const external = migrations.map((script) => async (db) => {
      for (const { sql } of splitStatements(script)) await db.execute(sql);
    });
    return sessionsOf(dataSource)((it) => applyMigrations(it, { external }));
  }

  /** A member's position decides its ID, address and certificate. */
  function setMembers(...names: string[]) {
    return run(`DELETE FROM ${MEMBERS};
      INSERT INTO ${MEMBERS} (id, name, address, certificate, schema_internal, schema_external, heartbeat, role)
      SELECT key + 1, value, '127.0.0.1:1' || key, 'it''s' || char(10) || key, 6, 9, '0001-01-01 00:00:00+00:00', 'voter'
      FROM json_each('${JSON.stringify(names)}')`);
  }

  async function backUp(script: string) {
    await run(script);
    const source = { application: '1', member: 'a', stateDir: directory, minimumFreeBytes: 0 };
    await writeStreamAtomic(
      file,
      await takeBackup({ ...source, sql: database.engine }, signal),
      0o600,
    );
  }

  /** Also checks that the preview predicts the report, and that the schema stays the same. */
  async function restoreOn(...names: string[]) {
    const { engine, dataSource } = database;
    await setMembers(...names);
    const schema = () =>
      select("SELECT sql FROM sqlite_master WHERE name NOT LIKE 'core%' ORDER BY 1");
    const before = await schema();
    const upload = path.join(await mkdtemp(file), 'upload');
    await copyFile(file, upload);
    const backup = await inspectBackup(upload, 'It', engine.name, signal);
    const plan = await previewRestore(engine, backup, versions(), signal);
    const preview = await previewContents(engine, upload, backup, plan, signal);
    const update = async (joined) => {
      const other = await dataSource.onEngine(joined).initialize();
      await migrate(other).finally(() => other.destroy());
    };
    const { orphanedRows } = await restoreBackup(engine, file, 'It', versions(), update, signal);
    expect(orphanedRows).toEqual(preview.orphanedRows);
    expect(await schema()).toEqual(before);
    return orphanedRows;
  }

  /** For each row, the name that it has stored, followed by that of the member to which it refers. */
  const owners = async (table = 't', key = 'id') =>
    (
      await select(
        `SELECT owner || coalesce(name, '-') FROM ${table} LEFT JOIN ${MEMBERS} p ON p.${key} = m ORDER BY 1`,
      )
    ).join(' ');

  it.each([
    ['id', `(m INTEGER PRIMARY KEY AUTOINCREMENT ${MEMBER} (id) ON DELETE CASCADE, owner)`],
    ['id', `(M INT PRIMARY KEY REFERENCES "CORE_Cluster_Members" (ID), owner) WITHOUT ROWID`],
    [
      'id',
      `(m INT NOT NULL UNIQUE ON CONFLICT REPLACE CHECK (m > 0) ${MEMBER}, owner TEXT) STRICT`,
    ],
    ['id', `(m TEXT NOT NULL REFERENCES '${MEMBERS}' ON DELETE RESTRICT, owner)`],
    ['id', `(m CHECK (m IS NOT NULL) REFERENCES [${MEMBERS}] ON DELETE SET NULL, owner)`],
    ['name', `(m TEXT PRIMARY KEY ${MEMBER} (name), owner)`],
    ['certificate', `(m TEXT UNIQUE ${MEMBER} (certificate) ON DELETE CASCADE, owner)`],
    ['address', `(m TEXT PRIMARY KEY ${MEMBER} (address), owner)`],
  ])('matches the %s in %s', async (key, definition) => {
    await backUp(`CREATE UNIQUE INDEX addresses ON ${MEMBERS} (address);
      CREATE TABLE t ${definition}; INSERT INTO t SELECT ${key}, name FROM ${MEMBERS}`);
    expect(await restoreOn('c', 'a', 'b')).toEqual([]);
    expect(await owners('t', key)).toBe('aa bb cc');
    expect(await restoreOn('b', 'new')).toHaveLength(2);
    expect(await owners('t', key)).toBe('bb');
    expect(await restoreOn('spare')).toHaveLength(3);
    expect(await owners('t', key)).toBe('');
  });

  it.each([
    ['ON DELETE SET NULL', 'NULL', 'aa b- cc'],
    ['ON DELETE RESTRICT', 'NULL', 'aa b- cc'],
    ['', 'NULL', 'aa b- cc'],
    ['ON DELETE SET DEFAULT DEFAULT 1', 'the default', 'aa ba cc'],
    ['ON DELETE SET DEFAULT DEFAULT 2', 'NULL', 'aa b- cc'],
  ])("keeps an absent member's row with the action '%s'", async (action, value, expected) => {
    await backUp(`CREATE TABLE t (m INT ${MEMBER} ${action}, owner PRIMARY KEY);
      INSERT INTO t SELECT id, name FROM ${MEMBERS}`);
    expect(await restoreOn('c', 'a')).toEqual([
      `Member "b": set "m" to ${value} in 1 row of "t" (owner='b')`,
    ]);
    expect(await owners()).toBe(expected);
  });

  it('follows composite and recursive keys, and keeps orphans within the backup', async () => {
    await backUp(`${SETTINGS}
      CREATE TABLE nics (m REFERENCES t, nic, owner, PRIMARY KEY (nic, m)) WITHOUT ROWID;
      CREATE TABLE ips (n INTEGER PRIMARY KEY, m, nic, owner, FOREIGN KEY (nic, m) REFERENCES nics ON DELETE CASCADE);
      CREATE TABLE notes (n INTEGER PRIMARY KEY, ip REFERENCES ips ON DELETE CASCADE, up REFERENCES notes ON DELETE CASCADE);
      INSERT INTO nics SELECT m, 'eth0', owner FROM t;
      INSERT INTO ips SELECT m * 10, m, nic, owner FROM nics;
      INSERT INTO ips VALUES (11, 1, NULL, 'a');
      INSERT INTO notes VALUES (3, 10, NULL), (2, NULL, 3), (1, NULL, 2), (4, 20, NULL), (5, 99, NULL)`);
    expect(await restoreOn('c', 'b')).toEqual([
      'Member "a": delete 1 row of "t" (m=1)',
      `Member "a": delete 1 row of "nics" (nic='eth0', m=1)`,
      'Member "a": delete 2 rows of "ips" (n=10; n=11)',
      'Member "a": delete 3 rows of "notes" (n=3; n=2; n=1)',
    ]);
    for (const table of ['t', 'nics', 'ips']) expect(await owners(table)).toBe('bb cc');
    expect(await select('SELECT n FROM notes')).toEqual([[4], [5]]);
  });

  it('swaps two keys of one row, and names only the first rows', async () => {
    await backUp(`CREATE TABLE links (x ${MEMBER}, y ${MEMBER}, n, PRIMARY KEY (x, y, n));
      INSERT INTO links VALUES (1, 2, 'ab'), (2, 1, 'ba');
      INSERT INTO links SELECT 1, 3, key FROM json_each('[0,0,0,0,0,0,0,0,0,0,0,0]')`);
    expect(await restoreOn('b', 'a')).toEqual([expect.stringMatching(/12 rows .* n=9; \.\.\.\)$/)]);
    expect((await select('SELECT x || y || n FROM links ORDER BY n')).flat()).toEqual([
      '21ab',
      '12ba',
    ]);
  });

  it('maintains derived data, and skips the triggers that reject a change', async () => {
    const remove = "INSERT INTO search (search, rowid, owner) VALUES ('delete', old.m, old.owner);";
    await backUp(`${SETTINGS} CREATE TABLE history (event);
      CREATE VIRTUAL TABLE search USING fts5 (owner, content = t, content_rowid = m);
      INSERT INTO search (search) VALUES ('rebuild');
      CREATE TRIGGER unindex AFTER DELETE ON t BEGIN ${remove} END;
      CREATE TRIGGER move AFTER UPDATE ON t BEGIN ${remove} INSERT INTO search (rowid, owner) VALUES (new.m, new.owner); END;
      CREATE TRIGGER guard BEFORE DELETE ON t BEGIN SELECT RAISE(ROLLBACK, 'no'); END;
      CREATE TRIGGER deleted AFTER DELETE ON t BEGIN INSERT INTO history VALUES (old.owner); END;
      CREATE TRIGGER updated AFTER UPDATE ON t BEGIN INSERT INTO history VALUES ('updated'); END`);
    await restoreOn('c', 'b');
    expect(await select("SELECT rowid, owner FROM search('a OR c')")).toEqual([[1, 'c']]);
    expect(await select('SELECT * FROM history')).toEqual([['a']]);
  });

  it('keeps the checks, indexes, views and triggers that have strings in double quotes', async () => {
    const SCHEMA =
      "SELECT sql FROM sqlite_master WHERE tbl_name IN ('t', 'history', 'v') ORDER BY name";
    await backUp(`${SETTINGS} PRAGMA writable_schema = ON;
      CREATE TABLE history (event CHECK (event <> "forbidden"));
      CREATE INDEX deletions ON history (event) WHERE event = "deleted";
      CREATE VIEW v AS SELECT event, "old" AS age FROM history;
      CREATE TRIGGER deleted AFTER DELETE ON t BEGIN INSERT INTO history VALUES ("deleted"); END`);
    const schema = await select(SCHEMA);
    await restoreOn('c', 'b');
    expect(await select(SCHEMA)).toEqual(schema);
    expect(await select('SELECT * FROM v')).toEqual([['deleted', 'old']]);
  });

  it('lets no trigger delete a row that the report omits', async () => {
    await backUp(`${SETTINGS} CREATE TABLE pools AS SELECT owner FROM t;
      CREATE TRIGGER deleted AFTER DELETE ON t BEGIN DELETE FROM pools WHERE owner = old.owner; END`);
    expect(await restoreOn('b')).toHaveLength(2);
    expect(await select('SELECT * FROM pools')).toHaveLength(3);
  });

  it('gives no member the rows that had already lost theirs', async () => {
    await backUp(`${SETTINGS} INSERT INTO t VALUES (4, 'lost')`);
    expect(await restoreOn('new', 'b', 'c', 'a')).toEqual([
      `Missing from ${MEMBERS}: delete 1 row of "t" (m=4)`,
    ]);
    expect(await owners()).toBe('aa bb cc');
  });

  it("resolves references to the framework's other tables", async () => {
    await backUp(`CREATE TABLE t (token PRIMARY KEY REFERENCES core_token_records (name), api REFERENCES core_api_tokens);
      INSERT INTO core_token_records (name, secret) VALUES ('kept', 's');
      INSERT INTO t VALUES ('kept', 'x'), ('used', NULL)`);
    expect(await restoreOn('a')).toHaveLength(2);
    expect(await select('SELECT * FROM t')).toEqual([['kept', null]]);
  });

  it.each([MEMBER, ''])("matches a column '%s' before it migrates the backup", async (clause) => {
    await backUp(
      `CREATE TABLE t (m INT NOT NULL ${clause}, owner); INSERT INTO t SELECT id, name FROM ${MEMBERS}`,
    );
    migrations.push(`CREATE TABLE n (m INT NOT NULL ${MEMBER}, owner);
      INSERT INTO n SELECT m, owner || (SELECT name FROM ${MEMBERS} WHERE id = m) FROM t;
      DROP TABLE t; ALTER TABLE n RENAME TO t`);
    await migrate(database.dataSource);
    expect(await restoreOn('c')).toHaveLength(2);
    expect(await owners()).toBe('ccc');
  });

  it('rejects a key that it cannot replace', async () => {
    await backUp(
      `CREATE TABLE t (json, m AS (json_extract(json, '$[0]')) ${MEMBER}); INSERT INTO t VALUES ('[2]')`,
    );
    await expect(restoreOn('b', 'a')).rejects.toThrow('The generated column "m" of "t"');
    expect(await restoreOn('spare')).toHaveLength(1);
  });

  it.each(['id', 'certificate'])('matches the %s in a text backup', async (key) => {
    await run(
      `CREATE TABLE t (m NOT NULL ${MEMBER} (${key}), owner); INSERT INTO t SELECT ${key}, name FROM ${MEMBERS}`,
    );
    const header = { created: 'once', application: '1', member: 'a', schema: versions() };
    await writeTextBackup(file, database.engine, header);
    expect(await restoreOn('c', 'a')).toHaveLength(1);
    expect(await owners('t', key)).toBe('aa cc');
  });

  it('matches only the tables of an import, which drops no row', async () => {
    await backUp(SETTINGS);
    await run(`CREATE TABLE other (m ${MEMBER}, owner); INSERT INTO other VALUES (1, 'c')`);
    const importFile = () => importDatabase(database.engine, file, { signal, replace: true });
    await setMembers('c', 'a', 'b');
    await importFile();
    expect([await owners(), await owners('other')]).toEqual(['aa bb cc', 'cc']);
    await setMembers('c', 'a', 'new');
    await expect(importFile()).rejects.toThrow('Member "b": delete 1 row of "t" (m=2). Nothing');
    expect(await owners()).toBe('aa bnew cc');
  });
});
