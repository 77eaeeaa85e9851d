/** Moves a database from PostgreSQL to three members and back. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DatabaseServer, SERVERS_ARE_INSTALLED } from '../servers.fixture.js';
import { Application, dump, query } from './application.fixture.js';
import { SAMPLES } from './postgres-entities.fixture.js';

const ROWS = `
  WITH team AS (INSERT INTO sales.app_team OVERRIDING SYSTEM VALUE VALUES (9007199254740993, 7))
  INSERT INTO app_user (id, email, password, is_admin, address_city, roles, settings, deleted, version, team_id, manager_id)
  VALUES (0, 'a@example.org', '$2b$10$a', true, 'Rome', 'a,b', '{"b": 1, "a": 2}', NULL, 3, 9007199254740993, 7),
    (7, 'a@example.org', '$2b$10$b', false, 'Oslo', '', 'null', now(), 9, 9007199254740993, 0);
  INSERT INTO app_category (parent_id) SELECT nullif(n + 1, 1201) FROM generate_series(1, 1200) n;
  INSERT INTO app_category_closure VALUES (1, 1), (2, 1);
  INSERT INTO app_use_cat_tha_the_use_has_sub_to_in_the_wee_new_cat VALUES (0, 1), (7, 2);
  INSERT INTO app_content (kind, width) VALUES ('Photo', 640), ('Content', NULL);
  SELECT setval('app_user_id_seq', 100), setval('app_log_id_seq', 41), setval('sales.app_team_id_seq', 9007199254740995)`;

function insert(table: string, id: number, texts: (string | undefined)[]): string {
  const values = texts.map((text) => (text === undefined ? 'NULL' : `$v$${text}$v$`));
  return `INSERT INTO ${table} VALUES (${id}, ${values.join(', ')});`;
}

function sampleRows(): string {
  const arrays = SAMPLES.map(([{ type }, ...texts]) => {
    // Inside an array, JSON's null and SQL's NULL have one stored form.
    const elements = texts
      .filter((it) => it !== 'null')
      .map((it) => `"${it.replaceAll(/["\\]/g, '\\$&')}"`);
    return `{${elements.join(',')}${type === 'simple-enum' ? '' : ',NULL'}}`;
  });
  const isFlat = (at: number): boolean => /json|simple/.test(String(SAMPLES[at]?.[0].type));
  return [
    ...[0, 1, 2, 3, 4].map((id) =>
      insert(
        'app_scalars',
        id,
        SAMPLES.map(([, ...texts]) => texts[id]),
      ),
    ),
    insert('app_arrays', 1, arrays),
    insert(
      'app_arrays',
      2,
      arrays.map(() => '{}'),
    ),
    insert(
      'app_arrays',
      3,
      arrays.map((it, at) => (isFlat(at) ? undefined : `{${it},${it}}`)),
    ),
  ].join('\n');
}

describe.skipIf(!SERVERS_ARE_INSTALLED)('a PostgreSQL database with every column type', () => {
  let server: DatabaseServer;
  let app: Application;
  let source: string;
  let report: string;

  /** A database without extensions, whose owner is not a superuser and has unusual settings. */
  async function createDatabase(): Promise<string> {
    const url = new URL(await server.createDatabase());
    const name = url.pathname.slice(1);
    await query(
      url.href,
      `DROP EXTENSION citext, "uuid-ossp"; CREATE USER ${name} PASSWORD 'p@ss/word';
       ALTER DATABASE ${name} OWNER TO ${name}; ALTER USER ${name} SET TimeZone = 'Asia/Tokyo';
       ALTER USER ${name} SET bytea_output = escape`,
    );
    return Object.assign(url, { username: name, password: 'p@ss/word' }).href;
  }

  async function createTables(): Promise<string> {
    const url = await createDatabase();
    await query(url, 'CREATE SCHEMA sales');
    await app.onServer(url, { synchronize: true });
    return url;
  }

  beforeAll(async () => {
    server = await DatabaseServer.start('postgres');
    app = await Application.start({
      entities: 'postgres-entities.fixture.ts',
      portedFrom: 'postgres',
      members: 3,
    });
    source = await createTables();
    await query(source, sampleRows() + ROWS);
    report = await app.copy(
      'import',
      '--from',
      source,
      '--state-dir',
      app.cluster.member(2).stateDir,
    );
  }, 400_000);

  afterAll(async () => {
    await app?.[Symbol.asyncDispose]();
    await server?.[Symbol.asyncDispose]();
  });

  it('reports progress and row counts, and no differences', () => {
    expect(report).toContain('Reading app_category: 1 of 1200 rows');
    expect(report).toContain('Imported 1217 rows');
    expect(report).toContain('  app_user: 2\n');
    expect(report).toContain('America/St_Johns');
    expect(report).not.toMatch(/Differences|without an entity/);
  });

  it('gives the application the same entities', async () => {
    // PostgreSQL's driver does not parse the arrays of every type.
    const expected = { ...Object(await app.onServer(source)), arrays: expect.any(Array) };
    expect(await app.onMember(3)).toEqual(expected);
  });

  it('returns unchanged into an empty database', async () => {
    const target = await createDatabase();
    const output = await app.copy(
      'export',
      '--to',
      target,
      '--state-dir',
      app.cluster.member(3).stateDir,
    );
    expect(output).not.toMatch(/rejected|rounded|without an entity|Types/);
    expect(await dump(target)).toEqual(await dump(source));
  });

  it('returns unchanged into empty tables, without firing their triggers', async () => {
    const target = await createTables();
    await query(
      target,
      `CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.updated = now(); RETURN new; END';
       CREATE TRIGGER touch BEFORE INSERT ON app_user FOR EACH ROW EXECUTE FUNCTION touch()`,
    );
    await app.copy('export', '--to', target);
    expect(await dump(target)).toEqual({ ...(await dump(source)), triggers: ['(touch,O)'] });
  });

  it.each([
    ['INSERT INTO app_log DEFAULT VALUES', 'already have rows: app_log.'],
    ['ALTER TABLE app_log DROP text', 'app_log lacks the column text'],
    [
      'ALTER TABLE app_user ALTER password TYPE varchar(3)',
      'app_user.password in the row with id = 0: value too long',
    ],
    [
      'ALTER TABLE app_content ADD FOREIGN KEY (width) REFERENCES app_log',
      'Key (width)=(640) is not present',
    ],
    [
      'CREATE RULE ignore AS ON INSERT TO app_content DO INSTEAD NOTHING',
      'has 2 rows, but its copy would have 0',
    ],
  ])('fails and leaves the target unchanged after %s', async (sql, message) => {
    const target = await createTables();
    await query(target, sql);
    const before = await dump(target);
    const { code, output } = await app.data(['export', '--to', target]);
    expect(output).toContain(message);
    expect(output).toContain('Nothing was exported.');
    expect(code).toBe(1);
    expect(await dump(target)).toEqual(before);
  });

  it('exports the JSONB blobs of an imported SQLite database', async () => {
    const column = `c${SAMPLES.findIndex(([{ type }]) => type === 'jsonb')}`;
    await app.sql(`UPDATE app_scalars SET ${column} = jsonb('{"a": 1}')`);
    const target = await createDatabase();
    await app.copy('export', '--to', target);
    expect(await query(target, `SELECT DISTINCT ${column} AS value FROM app_scalars`)).toEqual([
      { value: { a: 1 } },
    ]);
  });

  it('reports the generated values that the cluster computes differently', async () => {
    const url = await createTables();
    await query(url, `${ROWS}; UPDATE app_user SET email = 'é@example.org' WHERE id = 7`);
    await query(
      url,
      `ALTER TABLE app_user DROP loud_email,
         ADD loud_email text NOT NULL GENERATED ALWAYS AS (upper(replace(email, 'é', 'e'))) STORED`,
    );
    expect(report).not.toContain('generated column');
    expect(await app.copy('import', '--replace', '--from', url)).toContain(
      'Computed other values for the generated column "app_user"."loud_email" in 1 row\n',
    );
  });
});
