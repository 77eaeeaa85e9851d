import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { root, temporaryFolder } from './support/folder.fixture.js';
import { DqliteClient } from '../dqlite/src/client/index.js';
import { BOOTSTRAP_ID } from '../dqlite/src/native/node-id.js';
import { freeAddress } from '../dqlite/src/native/node.fixture.js';
import { SqliteFile } from '../dqlite/src/native/sqlite-file.js';
import { DqliteProcess } from '../dqlite/src/process/dqlite-process.js';
import { InProcessNode } from '../dqlite/src/process/in-process-node.js';
import { dialTcp } from '../dqlite/src/transport/dial.js';
import { engineFolderOf } from './cache.mjs';

async function connect(host) {
  const node = { id: BOOTSTRAP_ID, address: await freeAddress(), role: 'voter' };
  const directory = await temporaryFolder();
  const client = new DqliteClient({ dial: dialTcp, servers: () => [node], database: 'test' });
  onTestFinished(async () => {
    await client.close();
    await host.stop();
  });
  await host.start({ ...node, directory, transport: { kind: 'tcp' } });
  return client;
}

describe("the engine's SQLite", () => {
  it("serves nodes and backup files, even in a process that has loaded the system's", async () => {
    const manifest = await readFile(join(engineFolderOf(root), 'package.json'), 'utf8');
    const expected = [[JSON.parse(manifest).bundles.sqlite]];
    await import('sqlite3');

    const client = await connect(new InProcessNode());
    const file = SqliteFile.open(join(await temporaryFolder(), 'backup.db'), 'write');
    onTestFinished(() => file.release());

    expect((await client.query('SELECT sqlite_version()')).rows).toEqual(expected);
    expect((await file.run('SELECT sqlite_version()')).rows).toEqual(expected);
  });

  it('converts a float to text as SQLite 3.40 does, so that stored indexes stay valid', async () => {
    const client = await connect(new DqliteProcess());

    const { rows } = await client.query("SELECT CAST(0.1 + 0.2 AS TEXT), (1.0 / 3) || ''");

    expect(rows).toEqual([['0.3', '0.333333333333333']]);
  });

  it("runs the SQL that depends on the options of Debian 12's build", async () => {
    const client = await connect(new DqliteProcess());
    await client.exec(`
      CREATE TABLE t AS SELECT 1 AS a UNION SELECT 2 UNION SELECT 3;
      DELETE FROM t ORDER BY a LIMIT 1;
      UPDATE t SET a = 9 ORDER BY a DESC LIMIT 1;
      CREATE VIRTUAL TABLE three USING fts3 (body);
      CREATE VIRTUAL TABLE four USING fts4 (body);
      CREATE VIRTUAL TABLE five USING fts5 (body);
      CREATE VIRTUAL TABLE boxes USING rtree (id, low, high)`);
    await client.exec('PRAGMA writable_schema = ON');
    await client.exec('CREATE VIEW stored AS SELECT "text"');

    const { rows } = await client.query(`
      SELECT group_concat(a), soundex('Robert'), sqrt(4), x'61' LIKE 'a', (SELECT * FROM stored),
        (SELECT rowid FROM (SELECT 1)), (SELECT count(*) > 0 FROM dbstat)
      FROM t`);

    expect(rows).toEqual([['2,9', 'R163', 2, 0, 'text', null, 1]]);
  });
});
