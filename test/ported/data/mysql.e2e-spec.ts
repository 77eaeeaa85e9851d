/** Moves a database from MySQL to a cluster, and from there to PostgreSQL. */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DatabaseServer, SERVERS_ARE_INSTALLED } from '../servers.fixture.js';
import { Application, query } from './application.fixture.js';
import { SAMPLES } from './mysql-entities.fixture.js';

const COLUMNS = SAMPLES.map((_, at) => `c${at}`);
const DATETIME = `c${SAMPLES.findIndex(([{ type }]) => type === 'datetime')}`;
const ROWS = `
  SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
  INSERT INTO item (id) VALUES (5), (90);
  INSERT INTO item (id, parentId, ${COLUMNS}) VALUES (0, 5, ${SAMPLES.map(([, literal]) => literal)});
  DELETE FROM item WHERE id = 90;
  INSERT INTO tag VALUES (uuid(), 'new');
  INSERT INTO item_tags_tag SELECT 0, id FROM tag;`;

describe.skipIf(!SERVERS_ARE_INSTALLED)('a MySQL database with every column type', () => {
  let server: DatabaseServer;
  let app: Application;
  let source: string;
  let report: string;

  async function createSource(sql = ''): Promise<string> {
    const url = await server.createDatabase();
    await app.onServer(url, { synchronize: true });
    await query(url, ROWS + sql);
    return url;
  }

  beforeAll(async () => {
    server = await DatabaseServer.start('mysql');
    app = await Application.start({ entities: 'mysql-entities.fixture.ts', portedFrom: 'mysql' });
    source = await createSource();
    report = await app.copy('import', '--from', source);
  }, 400_000);

  afterAll(async () => {
    await app?.[Symbol.asyncDispose]();
    await server?.[Symbol.asyncDispose]();
  });

  it('gives the application the same entities, and reports no differences', async () => {
    expect(report).not.toMatch(/Differences|without an entity/);
    expect(await app.onMember()).toEqual(await app.onServer(source));
  });

  it('is exported to PostgreSQL with equivalent types, and with its counter', async () => {
    await using postgres = await DatabaseServer.start('postgres');
    const target = await postgres.createDatabase();
    const output = await app.copy('export', '--to', target);
    expect(output).toContain('datetime becomes timestamptz');
    expect(output).toMatch(/must add:\n {2}the expression of item.total: .*\nExported 4 rows/);
    const cells = [...COLUMNS, 'total', "nextval('item_id_seq')"].map((it) => `${it}::text`);
    const sql = `SELECT ARRAY[${cells}] AS texts FROM item WHERE id = 0`;
    expect(await query(`${target}?options=-cTimeZone=UTC`, sql)).toEqual([
      { texts: [...SAMPLES.map(([, , exported]) => exported), '-127', '91'] },
    ]);
  });

  it('reads the password from MYSQL_PWD', async () => {
    const { password } = new URL(source);
    const args = ['import', '--replace', '--from', source.replace(`:${password}`, '')];
    expect((await app.data(args, { MYSQL_PWD: password })).output).toContain('Imported 4 rows');
  });

  it.each([
    [
      `UPDATE item SET ${DATETIME} = '0000-00-00' WHERE id = 5`,
      `item.${DATETIME} in the row with id = 5`,
    ],
    ["UPDATE tag SET name = 'a\\0b'", 'NUL character'],
    [
      'ALTER TABLE item MODIFY c0 int; UPDATE item SET c0 = 300',
      'item.c0: int in the source, tinyint in the cluster',
    ],
  ])('fails after %s', async (sql, message) => {
    const result = await app.data(['import', '--replace', '--from', await createSource(sql)]);
    expect(result).toEqual({ code: 1, output: expect.stringContaining(message) });
  });

  it('fails if the connection is lost in the middle of a table', async () => {
    const url = await createSource(`
      CREATE TABLE n WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 500) TABLE n;
      INSERT INTO item (c0) SELECT 1 FROM n, n AS m`);
    const running = app.data(['import', '--replace', '--from', url]);
    await once(running.child.stderr as NodeJS.ReadableStream, 'data');
    const sql =
      'SELECT id AS id FROM information_schema.processlist WHERE db = database() AND id <> connection_id()';
    for (const { id } of await query(url, sql)) await query(url, `KILL ${id}`);
    expect(await running).toEqual({
      code: 1,
      output: expect.stringMatching(/connection.*Nothing was imported/i),
    });
    expect(await app.sql('SELECT count(*) FROM item')).toEqual([[2]]);
  });
});
