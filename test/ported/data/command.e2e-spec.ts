/** The reports and failures of `microcluster data`, for an application without `portedFrom`. */
import { once } from 'node:events';
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { DatabaseServer, SERVERS_ARE_INSTALLED } from '../servers.fixture.js';
import { Application, dump, query } from './application.fixture.js';

/** As handwritten migrations would leave it: close to the entities, but not equal. */
const SOURCE = `
  CREATE TABLE author (id serial PRIMARY KEY, name varchar, posts int NOT NULL DEFAULT 1, joined timestamptz, legacy text UNIQUE);
  CREATE TABLE post (id serial PRIMARY KEY, title text NOT NULL CONSTRAINT titled CHECK (title <> ''), price numeric,
    extra json, "authorId" int CONSTRAINT written REFERENCES author ON DELETE CASCADE);
  CREATE TABLE country (code text);
  INSERT INTO author (name, joined) VALUES ('Austen', '2026-01-31 12:00:00.123456Z');
  INSERT INTO post (title, price, "authorId") VALUES ('Emma', 10.5, 1);`;

/** Blocks the reader of the names until the sequence `gate` is used. Counting the rows does not block. */
const BLOCK = `
  CREATE FUNCTION slow(title text) RETURNS text STABLE LANGUAGE plpgsql AS
    'BEGIN WHILE NOT (SELECT is_called FROM gate) LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN title; END';
  CREATE SEQUENCE gate;
  ALTER TABLE author RENAME TO writer;
  CREATE VIEW author AS SELECT id, slow(name) AS name FROM writer`;
const BLOCKED =
  "FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'";

describe.skipIf(!SERVERS_ARE_INSTALLED)('microcluster data', () => {
  let server: DatabaseServer;
  let app: Application;

  async function createSource(sql = ''): Promise<string> {
    const url = await server.createDatabase();
    await query(url, SOURCE + sql);
    return url;
  }

  async function expectNoChange(): Promise<void> {
    await eventually('the cleanup', 60_000, async () =>
      expect(await app.temporaryFiles()).toEqual([]),
    );
    expect(await app.sql('SELECT name FROM author UNION SELECT title FROM post')).toEqual([
      ['Seed'],
    ]);
  }

  async function untilBlocked(url: string): Promise<void> {
    await eventually('the command to block', 120_000, async () =>
      expect(await query(url, `SELECT ${BLOCKED}`)).toHaveLength(1),
    );
  }

  beforeAll(async () => {
    server = await DatabaseServer.start('postgres');
    app = await Application.start({ entities: 'blog-entities.fixture.ts' });
  }, 400_000);

  beforeEach(async () => {
    await app.sql(
      "DELETE FROM post; DELETE FROM author; INSERT INTO author (id, name) VALUES (1, 'Seed')",
    );
  });

  afterAll(async () => {
    await app?.[Symbol.asyncDispose]();
    await server?.[Symbol.asyncDispose]();
  });

  it('rejects a time zone in the URL, which the driver would ignore', async () => {
    const result = await app.data([
      'import',
      '--replace',
      '--from',
      `${await createSource()}?timezone=Z`,
    ]);
    expect(result).toEqual({ code: 1, output: expect.stringContaining('Set the variable TZ') });
    await expectNoChange();
  });

  it('reports a collation that ignores case', async () => {
    const url = await createSource(`
      CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
      ALTER TABLE author ALTER name TYPE varchar COLLATE loose`);
    expect(await app.copy('import', '--replace', '--from', url)).toContain(
      'author.name: case-insensitive (loose) in the source, case-sensitive in the cluster',
    );
  });

  it('reports the tables without an entity and the differences, and imports the rest', async () => {
    const output = await app.copy('import', '--replace', '--from', await createSource());
    expect(output.split('\nReading')[0]).toMatchInlineSnapshot(`
      "Tables without an entity, which are not copied:
        country
      Differences between the source's schema and the cluster's:
        author.legacy: not in the entity, so its values are not copied
        author.name: nullable in the source, NOT NULL in the cluster
        author.posts: default 1 in the source, default '0' in the cluster
        author.active: not in the source, so it gets 1
        author.joined: timestamp with time zone in the source, timestamp in the cluster
        author: unique key (legacy) is only in the source
        author: unique key (name) is only in the cluster
        post.price: numeric in the source, numeric(30,2) in the cluster
        post: foreign key (authorId) to author ON DELETE CASCADE is only in the source
        post: check titled is only in the source
        post: foreign key (authorId) to author is only in the cluster
      In the cluster:
        Deleted the previous rows of: "author" (1)
      Imported 2 rows, and verified these row counts:
        author: 1
        post: 1"
    `);
    expect(await app.onMember()).toEqual({
      Author: [
        { id: 1, name: 'Austen', posts: 1, active: true, joined: '2026-01-31T12:00:00.123Z' },
      ],
      Post: [{ id: 1, title: 'Emma', price: 10.5, extra: null }],
    });
  });

  it('rejects a table that has rows, unless it is excluded', async () => {
    const args = ['import', '--from', await createSource()];
    expect((await app.data(args)).output).toContain(
      'already have rows: "author" (1). Pass --replace',
    );
    await expectNoChange();
    await app.copy(...args, '--exclude', 'author');
    expect(await app.sql('SELECT name, title FROM author, post')).toEqual([['Seed', 'Emma']]);
  });

  it.each([
    [
      'INSERT INTO author DEFAULT VALUES',
      'row of author with id = 2: NOT NULL constraint failed: author.name',
    ],
    [
      "INSERT INTO author (name) VALUES ('Eliot'), ('Austen')",
      'id = 3: UNIQUE constraint failed: author.name',
    ],
    [
      'UPDATE post SET price = 1.005',
      "post.price in the row with id = 1: the entity's type would round",
    ],
    ['UPDATE post SET price = 12345678901234567890.12', 'significant digits'],
    ["UPDATE post SET extra = '12345678901234567890123'", 'post.extra in the row with id = 1'],
    [
      'ALTER TABLE post DROP CONSTRAINT written; DELETE FROM author',
      'id = 1: it refers to a missing row of author',
    ],
    ['DROP TABLE post, author', "The source has none of the entities' tables"],
  ])('fails and changes nothing after %s', async (sql, message) => {
    const result = await app.data(['import', '--replace', '--from', await createSource(sql)]);
    expect(result).toEqual({ code: 1, output: expect.stringContaining(message) });
    await expectNoChange();
  });

  it('fails if row-level security would hide rows', async () => {
    const url = await createSource(`CREATE USER reader PASSWORD 'secret' IN ROLE pg_read_all_data;
      ALTER TABLE post ENABLE ROW LEVEL SECURITY`);
    const { href } = Object.assign(new URL(url), { username: 'reader', password: 'secret' });
    expect((await app.data(['import', '--from', href])).output).toContain('row-level security');
  });

  it('reads one snapshot, and hides the password from the process list', async () => {
    const url = await createSource(BLOCK);
    const running = app.data(['import', '--replace', '--from', url]);
    await untilBlocked(url);
    expect(await readFile(`/proc/${running.child.pid}/cmdline`, 'utf8')).not.toContain('postgres:');
    await query(url, "UPDATE post SET title = 'Changed'");
    await query(url, "SELECT nextval('gate')");
    expect(await running).toMatchObject({ code: 0 });
    expect(await app.sql('SELECT title FROM post')).toEqual([['Emma']]);
  });

  it.each([
    ['SIGINT', /Interrupted. Nothing was imported/],
    ['SIGKILL', /Differences/],
    ['a lost source', /connection.*Nothing was imported/],
  ] as const)('leaves no rows and no files after %s', async (event, message) => {
    const url = await createSource(BLOCK);
    const running = app.data(['import', '--replace', '--from', url]);
    await once(running.child.stdout as NodeJS.ReadableStream, 'data');
    await untilBlocked(url);
    if (event === 'a lost source') await query(url, `SELECT pg_terminate_backend(pid) ${BLOCKED}`);
    else running.child.kill(event);
    expect((await running).output).toMatch(message);
    await expectNoChange();
  });

  it('leaves the target unchanged if an export is killed', async () => {
    const url = await createSource(`${BLOCK}; DROP TABLE writer CASCADE; TRUNCATE post;
      ALTER TABLE post ADD CHECK (slow(title) <> '')`);
    const before = await dump(url);
    await app.sql("INSERT INTO post (title) VALUES ('Seed')");
    const running = app.data(['export', '--to', url]);
    await untilBlocked(url);
    running.child.kill('SIGKILL');
    await expectNoChange();
    await query(url, "SELECT nextval('gate')");
    await query(url, 'BEGIN; LOCK post; ALTER SEQUENCE gate RESTART; COMMIT');
    expect(await dump(url)).toEqual(before);
  });

  it('fires only the triggers that leave the imported rows unchanged', async () => {
    await app.sql(`CREATE VIRTUAL TABLE search USING fts5(title);
      CREATE TRIGGER indexing AFTER INSERT ON post BEGIN INSERT INTO search VALUES (new.title); END;
      CREATE TRIGGER counting AFTER INSERT ON post BEGIN UPDATE author SET posts = posts + 1; END`);
    await app.copy('import', '--replace', '--from', await createSource());
    expect(await app.sql('SELECT posts, title FROM author, search')).toEqual([[1, 'Emma']]);
    expect(await app.copy('export', '--to', await server.createDatabase())).toContain(
      'not copied:\n  search (table)\n  indexing (trigger)\n  counting (trigger)\n',
    );
    await app.sql('DROP TRIGGER indexing; DROP TRIGGER counting; DROP TABLE search');
  });

  it('reports the values that only SQLite accepts in an export', async () => {
    const url = await server.createDatabase();
    await app.sql(
      "UPDATE author SET posts = 1e12; INSERT INTO post (title, price) VALUES ('a', 1.005)",
    );
    expect((await app.data(['export', '--to', url])).output).toContain(
      'author.posts in the row with id = 1',
    );
    await app.sql('UPDATE author SET posts = 1');
    expect(await app.copy('export', '--to', url)).toMatch(/rounded.*\n {2}post.price/);
  });

  it('copies through another schema to and from the embedded engine', async () => {
    await using embedded = await Application.start({
      entities: 'blog-entities.fixture.ts',
      engine: 'sqlite',
    });
    const url = await createSource();
    await embedded.copy('import', '--from', url);
    await embedded.copy('export', '--to', `${url}?schema=copy`);
    await query(url, 'DELETE FROM author');
    await app.copy('import', '--replace', '--from', `${url}?schema=copy`);
    expect(await app.onMember()).toEqual(await embedded.onMember());
  }, 400_000);

  it('uses the development cluster by default', async () => {
    const args = ['import', '--replace', '--from', await createSource()];
    expect((await app.data(args, { STATE_DIR: undefined })).output).toContain('--state-dir');
    await mkdir(app.path('.microcluster'));
    await symlink(app.cluster.member(1).stateDir, app.path('.microcluster/n1'));
    expect(await app.data(args, { STATE_DIR: undefined })).toMatchObject({ code: 0 });
    await rm(app.path('.microcluster/n1'));
  });

  it('names the driver that is missing', async () => {
    const script = `const Module = require('node:module'), load = Module._load;
      Module._load = (name, ...rest) => load(name.replace(/\\bpg$/, 'not-installed'), ...rest);`;
    await writeFile(app.path('hide-pg.cjs'), script);
    const args = ['import', '--from', await createSource()];
    const { output } = await app.data(args, { NODE_OPTIONS: '--require ./hide-pg.cjs' });
    expect(output).toContain('npm install --save-dev pg');
  });

  it('explains invalid arguments without the password', async () => {
    const url = await createSource();
    const { password } = new URL(url);
    for (const [message, ...args] of [
      ['authentication failed', 'import', '--from', url.replace('@', 'x@')],
      ['Percent-encode', 'import', '--from', url.replace(password, `1/${password}`)],
      ['--to needs a URL', 'export', '--to', url.replace('postgres', 'mysql')],
      ['too many arguments', 'import', '--from', url, url],
      ['unknown option', 'import', '--from', url, `--to=${url}`],
      ['Cannot exclude nothing', 'import', '--from', url, '--exclude', 'nothing'],
      ['control.socket', 'import', '--from', url, '--state-dir', app.path('tmp')],
    ]) {
      const { code, output } = await app.data(args);
      expect(output).toContain(message);
      expect(output).not.toContain(password);
      expect(code).toBe(1);
    }
  });
});
