/** Moves a database from MySQL or MariaDB to a cluster, and from there to PostgreSQL. */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { DatabaseServer, SERVERS_ARE_INSTALLED } from '../servers.fixture.js';
import { Application, query } from './application.fixture.js';
import { SAMPLES } from './mysql-entities.fixture.js';

const COLUMNS = SAMPLES.map((_, at) => `c${at}`);
const columnOf = (type: string): string => `c${SAMPLES.findIndex(([it]) => it.type === type)}`;
const [DATETIME, FLOAT] = ['datetime', 'float'].map(columnOf);
const BINARY = `c${SAMPLES.findIndex(([it]) => it.collation === 'latin1_bin')}`;
const ROWS = `
  SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
  INSERT INTO item (id) VALUES (5), (90);
  INSERT INTO item (id, parentId, ${COLUMNS}) VALUES (0, 5, ${SAMPLES.map(([, literal]) => literal)});
  DELETE FROM item WHERE id = 90;
  INSERT INTO tag VALUES (uuid(), 'new');
  INSERT INTO item_tags_tag SELECT 0, id FROM tag;`;

describe.skipIf(!SERVERS_ARE_INSTALLED).each(['mysql', 'mariadb'] as const)(
  'a %s database with every column type',
  (type) => {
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
      server = await DatabaseServer.start(type);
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

    it('copies every digit of a float', async () => {
      const url = await createSource(`
      UPDATE item SET ${FLOAT} = 151.20929 WHERE id = 0; UPDATE item SET ${FLOAT} = 1234567 WHERE id = 5`);
      await app.copy('import', '--replace', '--from', url);
      const rows = await app.sql(`SELECT ${FLOAT} FROM item ORDER BY id`);
      expect(rows).toEqual([[Math.fround(151.20929)], [1_234_567]]);
    });

    it('reports the columns that the cluster compares in another letter case', async () => {
      const url = await createSource(`
      ALTER TABLE tag MODIFY name varchar(255) COLLATE utf8mb4_bin NOT NULL;
      ALTER TABLE item MODIFY ${BINARY} varchar(255) COLLATE latin1_swedish_ci DEFAULT ''`);
      const output = await app.copy('import', '--replace', '--from', url);
      expect(output.match(/\S+: case-.*cluster/g)).toEqual([
        `item.${BINARY}: case-insensitive (latin1_swedish_ci) in the source, case-sensitive in the cluster`,
        'tag.name: case-sensitive (utf8mb4_bin) in the source, case-insensitive in the cluster',
      ]);
    });

    it.each([
      ['Z', '2026-01-31 12:00:00.000'],
      ['+02:00', '2026-01-31 10:00:00.000'],
      ['local', '2026-01-31 15:30:00.000'],
    ])('reads times as mysql2 does with timezone=%s', async (zone, stored) => {
      await app.copy('import', '--replace', '--from', `${source}?timezone=${zone}`);
      expect(await app.sql(`SELECT ${DATETIME} FROM item WHERE id = 0`)).toEqual([[stored]]);
    });

    it.each(['timezone=Europe/Berlin', 'serverTimezone=UTC'])(
      'rejects the parameter %s',
      async (parameter) => {
        const result = await app.data(['import', '--replace', '--from', `${source}?${parameter}`]);
        expect(result).toEqual({ code: 1, output: expect.stringContaining('Set the variable TZ') });
      },
    );

    it("lifts the server's limits on the duration and the rows of a statement", async () => {
      const url = await createSource(`
      RENAME TABLE tag TO fast; CREATE VIEW tag AS SELECT id, name FROM fast WHERE sleep(0.7) = 0`);
      const timeout = type === 'mysql' ? 'max_execution_time' : 'max_statement_time';
      const limit = (duration: unknown, rows: unknown): Promise<unknown> =>
        query(
          url,
          `SET GLOBAL ${timeout} = ${String(duration)}, GLOBAL sql_select_limit = ${String(rows)}`,
        );
      onTestFinished(async () => void (await limit(0, 'DEFAULT')));
      await limit(type === 'mysql' ? 500 : 0.5, 1);
      expect(await app.copy('import', '--replace', '--from', url)).toContain('Imported 4 rows');
    });

    it.each([
      [
        `UPDATE item SET ${DATETIME} = '0000-00-00' WHERE id = 5`,
        `item.${DATETIME} in the row with id = 5`,
      ],
      ["UPDATE tag SET name = 'a\\0b'", 'NUL character'],
      [
        'ALTER TABLE item MODIFY c0 int; UPDATE item SET c0 = 300',
        ' in the source, tinyint in the cluster',
      ],
    ])('fails after %s', async (sql, message) => {
      const result = await app.data(['import', '--replace', '--from', await createSource(sql)]);
      expect(result).toEqual({ code: 1, output: expect.stringContaining(message) });
    });

    it('fails if the connection is lost in the middle of a table', async () => {
      const url = await createSource(`
      CREATE TABLE n WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 500) SELECT i FROM n;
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
  },
);
