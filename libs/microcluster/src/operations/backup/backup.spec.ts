/** Backup and restore on both engines. */
import { execFileSync } from 'node:child_process';
import {
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { SqlEngine, SqlRow } from '@microcluster/dqlite';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { type StreamCall, wrapEngine } from '@microcluster/dqlite/internal';
import type { QueryRunner } from 'typeorm';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ENGINES, type OpenDatabase } from '../../database/engine/engines.fixture.js';
import type { SchemaObject } from '../../database/copy/contents.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { APPLICATION } from '../../database/tables/compatibility-table.js';
import { parseFeature } from '../../settings/features.js';
import { namedMigration } from '../../settings/migration-identity.js';
import type { ExternalUpdate, SchemaUpdate } from '../../settings/schema-update.js';
import { writeBackupFile } from './write-backup-file.js';
import { openFileDatabase } from './file-database.js';
import { restoreBackup } from './restore-backup.js';
import { inspectBackup, previewRestore } from './restore-plan.js';
import { alterBackup } from './sqlite-backup.fixture.js';
import { takeBackup } from './take-backup.js';
import { writeTextBackup } from './legacy/text-backup.fixture.js';
import { isBackup, verifyBackup } from './verify-backup.js';

const versions = { internal: INTERNAL_VERSION, external: 2 };

const external: readonly SchemaUpdate[] = [
  async (db) => {
    await db.execute(
      'CREATE TABLE items (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, blob BLOB, number REAL)',
    );
    await db.execute('CREATE TABLE parts (item INTEGER REFERENCES items(id), name TEXT)');
    await db.execute('CREATE INDEX parts_by_name ON parts (name)');
    await db.execute(
      `CREATE TRIGGER shout AFTER INSERT ON parts BEGIN UPDATE items SET name = name || '!' WHERE id = NEW.item; END`,
    );
    await db.execute('CREATE VIEW names AS SELECT name FROM items');
  },
  async (db) => {
    await db.execute('CREATE TABLE later (id INTEGER)');
  },
];

async function migrate(
  { dataSource }: Pick<OpenDatabase, 'dataSource'>,
  updates: readonly ExternalUpdate[] = external,
): Promise<void> {
  await sessionsOf(dataSource)((session) => applyMigrations(session, { external: updates }));
}

/** Migrates as the daemon does during a restore: on the restore's engine, with the current release's migrations. */
const updating =
  ({ dataSource }: OpenDatabase, updates: readonly ExternalUpdate[] = external) =>
  async (engine: SqlEngine) => {
    const other = await dataSource.onEngine(engine).initialize();
    await migrate({ dataSource: other }, updates).finally(() => other.destroy());
  };

async function addMember({ engine }: OpenDatabase, name: string): Promise<void> {
  await engine.run(
    `INSERT INTO core_cluster_members (name, address, certificate, schema_internal, schema_external, heartbeat, role)
       VALUES (?, '127.0.0.1:1', ?, 6, 2, '0001-01-01 00:00:00+00:00', 'voter')`,
    [name, name],
  );
}

async function namesIn({ engine }: OpenDatabase, table: string): Promise<unknown[]> {
  const { rows } = await engine.run(`SELECT name FROM ${table} ORDER BY 1`);
  return rows.map(([name]) => name);
}

let directory: string;
let file: string;
let signal: AbortSignal;
beforeEach(async () => {
  signal = AbortSignal.timeout(120_000);
  directory = await mkdtemp(path.join(tmpdir(), 'backup-'));
  file = path.join(directory, 'backup');
});
afterEach(() => rm(directory, { recursive: true }));

const take = (sql: SqlEngine) =>
  takeBackup(
    { sql, application: '1.0.0', member: 'c1', stateDir: directory, minimumFreeBytes: 0 },
    signal,
  );

async function backUp(database: OpenDatabase): Promise<void> {
  await writeStreamAtomic(file, await take(database.engine), 0o600);
}

const textHeader = { created: 'once', application: '1.0.0', member: 'c1', schema: versions };

const backUpAsText = (database: OpenDatabase) => writeTextBackup(file, database.engine, textHeader);

/** Performs a concurrent write as soon as the first rows are read. */
function concurrentlyWritten(engine: SqlEngine): SqlEngine {
  let written: Promise<unknown> | undefined;
  async function* afterWrite(call: StreamCall): AsyncGenerator<SqlRow, void, undefined> {
    await (written ??= engine.run(`INSERT INTO items (name) VALUES ('meanwhile')`));
    yield* call.next();
  }
  return wrapEngine(
    engine,
    () => (call) => (call.method === 'stream' ? afterWrite(call) : call.next()),
  );
}

function restore(database: OpenDatabase, updates: readonly ExternalUpdate[] = external) {
  const release = { ...versions, migrations: new Map([[APPLICATION, updates]]) };
  return restoreBackup(
    database.engine,
    file,
    'The backup',
    release,
    updating(database, updates),
    signal,
  );
}

describe.each(ENGINES)('a backup on $name', ({ open }) => {
  let database: OpenDatabase;
  beforeAll(async () => {
    database = await open();
    await migrate(database);
    await addMember(database, 'c1');
  });
  afterAll(() => database.close());
  beforeEach(async () => {
    for (const table of ['parts', 'items']) await database.engine.run(`DELETE FROM ${table}`);
  });

  it('is a consistent snapshot despite concurrent writes', async () => {
    const { engine } = database;
    await engine.run(`INSERT INTO items (name) VALUES ('before')`);
    await writeStreamAtomic(file, await take(concurrentlyWritten(engine)), 0o600);
    expect(await namesIn(database, 'items')).toEqual(['before', 'meanwhile']);
    expect(await readdir(directory)).toEqual(['backup']);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    await engine.run(`INSERT INTO items (name) VALUES ('after')`);
    const header = await verifyBackup(file, 'x');
    expect(header).toMatchObject({ version: 2, member: 'c1', schema: versions });
    const outcome = await restore(database);
    expect(outcome).toMatchObject({ tables: 3, rows: 1 });
    expect(await namesIn(database, 'items')).toEqual(['before']);
  });

  it.each([
    ['', backUp],
    [' from a version 1 file', backUpAsText],
  ])('restores every value, counter, index, trigger and view%s', async (_which, writeBackup) => {
    const { engine } = database;
    await engine.run(
      `INSERT INTO items (id, name, blob, number) VALUES (9007199254740993, 'it''s' || char(10) || '–', X'00FF', 1e-300), (7, NULL, NULL, 9e999)`,
    );
    await engine.run(`INSERT INTO parts VALUES (7, 'p')`);
    const shape = async () => ({
      items: (
        await engine.run(
          'SELECT CAST(id AS TEXT), name, quote(blob), quote(number) FROM items ORDER BY id',
        )
      ).rows,
      parts: (await engine.run('SELECT * FROM parts')).rows,
      sequences: (
        await engine.run(`SELECT CAST(seq AS TEXT) FROM sqlite_sequence WHERE name = 'items'`)
      ).rows,
      objects: (
        await engine.run(
          `SELECT type, name, sql FROM sqlite_master WHERE name NOT LIKE 'sqlite%' ORDER BY 1, 2`,
        )
      ).rows,
    });
    const before = await shape();
    await writeBackup(database);
    await engine.run('DROP VIEW names');
    await engine.run('DELETE FROM parts');
    await engine.run(`UPDATE items SET name = 'changed' WHERE id = 7`);
    await restore(database);
    expect(await shape()).toEqual(before);
    // Foreign keys are enforced again on every connection.
    await expect(engine.run(`INSERT INTO parts VALUES (12345, 'orphan')`)).rejects.toThrow(
      /FOREIGN KEY/,
    );
  });

  it('preserves storage classes in untyped columns, and a table with 500 columns', async () => {
    const { engine } = database;
    const names = Array.from({ length: 500 }, (_, at) => `column_${at}`);
    await engine.run('CREATE TABLE loose (id INTEGER PRIMARY KEY, value)');
    await engine.run(`CREATE TABLE wide (${names.join()})`);
    await engine.run(
      `INSERT INTO loose (value) VALUES (1), (1.0), (-1e300), ('1'), (X'31'), (''), (X''), (NULL), (1 << 62), ('a' || char(0) || 'b'), (CAST(X'FF' AS TEXT))`,
    );
    await engine.run(`INSERT INTO wide (column_0, column_499) VALUES ('first', 2.0)`);
    const values = async () => [
      (await engine.run('SELECT typeof(value), hex(value), quote(value) FROM loose ORDER BY id'))
        .rows,
      (await engine.run('SELECT column_0, column_1, quote(column_499) FROM wide')).rows,
    ];
    const before = await values();
    try {
      await backUp(database);
      await engine.run('DELETE FROM loose');
      await engine.run('DROP TABLE wide');
      await restore(database);
      expect(await values()).toEqual(before);
    } finally {
      await engine.run('DROP TABLE loose');
      await engine.run('DROP TABLE IF EXISTS wide');
    }
  });

  it('is restored after a browser has decompressed it', async () => {
    await database.engine.run(`INSERT INTO items (name) VALUES ('kept')`);
    await backUpAsText(database);
    await writeFile(file, gunzipSync(await readFile(file)));
    await database.engine.run('DELETE FROM items');
    await restore(database);
    expect(await namesIn(database, 'items')).toEqual(['kept']);
  });

  it('from an earlier release is restored exactly', async () => {
    await writeFile(
      file,
      await readFile(new URL('legacy/version-1.fixture.jsonl', import.meta.url)),
    );
    await restore(database);
    const { rows } = await database.engine.run(
      'SELECT CAST(id AS TEXT), hex(name), quote(blob), number FROM items ORDER BY id',
    );
    expect(rows).toEqual([
      ['7', '610062', 'NULL', Infinity],
      ['8', '', `X''`, -0.5],
      ['9007199254740993', Buffer.from(`it's\n–`).toString('hex').toUpperCase(), `X'00FF'`, 1e-300],
    ]);
  });

  it.each([
    ['', backUp],
    [' from a version 1 file', backUpAsText],
  ])(
    'restores an application table whose name starts with core_%s',
    async (_which, writeBackup) => {
      const { engine } = database;
      await engine.run('CREATE TABLE core_settings (name TEXT)');
      try {
        await engine.run(`INSERT INTO core_settings VALUES ('saved')`);
        await writeBackup(database);
        await engine.run(`UPDATE core_settings SET name = 'changed'`);
        await restore(database);
        expect(await namesIn(database, 'core_settings')).toEqual(['saved']);
      } finally {
        await engine.run('DROP TABLE core_settings');
      }
    },
  );

  it('leaves user_version unchanged if the backup does not record it', async () => {
    await backUp(database);
    await alterBackup(file, database.engine.name, async () => undefined, { exact: undefined });
    await database.engine.run('PRAGMA user_version = 7');
    await restore(database);
    expect((await database.engine.run('PRAGMA user_version')).rows).toEqual([[7]]);
  });

  it('keeps the members and tokens of the cluster that it is restored into', async () => {
    await backUp(database);
    await addMember(database, 'new');
    await restore(database);
    expect(await namesIn(database, 'core_cluster_members')).toEqual(['c1', 'new']);
    await database.engine.run(`DELETE FROM core_cluster_members WHERE name = 'new'`);
  });

  it('that is corrupt or modified is rejected, and changes nothing', async () => {
    await database.engine.run(`INSERT INTO items (name) VALUES ('kept')`);
    await backUp(database);
    const intact = await readFile(file);
    const expectRejected = async (bytes: Buffer, reason: string) => {
      await writeFile(file, bytes);
      await expect(restore(database)).rejects.toMatchObject({
        code: 'BAD_REQUEST',
        message: `The backup is not a valid backup: ${reason}; use another one`,
      });
    };
    const changed = Buffer.from(intact);
    changed.write('forged', intact.indexOf('kept') - 2);
    await expectRejected(changed, 'its checksum does not match');
    await expectRejected(
      intact.subarray(0, -1),
      'it was truncated, or modified by another program',
    );
    await expectRejected(
      intact.subarray(0, 8192),
      'it was truncated, or modified by another program',
    );
    const newer = intact.toString('latin1').replace('"version":2', '"version":3');
    await expectRejected(Buffer.from(newer, 'latin1'), 'it was created by a newer release');
    await expectRejected(Buffer.alloc(0), 'it is empty');
    expect(await namesIn(database, 'items')).toEqual(['kept']);
  });

  it('replaces an older backup, but no other file', async () => {
    const write = async () => writeBackupFile(file, await take(database.engine));
    await write();
    await write();
    await writeFile(file, 'precious');
    await expect(write()).rejects.toThrow('is not a backup; choose another name');
    expect(await readFile(file, 'utf8')).toBe('precious');
    expect(await readdir(directory)).toEqual(['backup']);
  });

  it('never replaces a pipe or directory, and is written to the target of a link', async () => {
    const write = async (name: string) =>
      writeBackupFile(path.join(directory, name), await take(database.engine));
    await mkdir(path.join(directory, 'folder'));
    await expect(write('folder')).rejects.toThrow('it is a directory; specify a file name');
    execFileSync('mkfifo', [path.join(directory, 'pipe')]);
    await expect(write('pipe')).rejects.toThrow('it is a pipe or device');
    await symlink('folder/newest', path.join(directory, 'link'));
    await writeFile(path.join(directory, 'folder/newest'), '');
    await write('link');
    expect(await readlink(path.join(directory, 'link'))).toBe('folder/newest');
    expect(await isBackup(path.join(directory, 'folder/newest'))).toBe(true);
  });

  it('contains no join token, and opens as an ordinary SQLite database', async () => {
    await database.engine.run(
      `INSERT INTO core_token_records (name, secret) VALUES ('c2', 'a secret')`,
    );
    await database.engine.run(`INSERT INTO items (name) VALUES ('seen')`);
    await backUp(database);
    await database.engine.run('DELETE FROM core_token_records');
    expect((await readFile(file)).includes('a secret')).toBe(false);
    const { connection, close } = await openFileDatabase('sqlite', file, 'read');
    try {
      const seen = `SELECT name, (SELECT group_concat(integrity_check) FROM pragma_integrity_check) FROM items`;
      expect((await connection.run(seen)).rows).toEqual([['seen', 'ok']]);
    } finally {
      await close();
    }
  });

  it('that is invalid, compressed or newer than the release changes nothing', async () => {
    await database.engine.run(`INSERT INTO items (name) VALUES ('kept')`);
    await backUpAsText(database);
    const lines = gunzipSync(await readFile(file))
      .toString('utf8')
      .split('\n');
    const rewrite = async (text: string) => writeFile(file, gzipSync(text));
    await rewrite(lines.slice(0, -2).join('\n'));
    await expect(restore(database)).rejects.toThrow(
      'The backup is not a valid backup: it was truncated',
    );
    await rewrite(lines.join('\n').replace('kept', 'forged'));
    await expect(restore(database)).rejects.toThrow('its checksum does not match');
    await backUp(database);
    const intact = await readFile(file);
    for (const other of [Buffer.from('BEGIN TRANSACTION;\n'), gzipSync(intact)]) {
      await writeFile(file, other);
      await expect(restore(database)).rejects.toThrow('or is a compressed one; decompress it');
    }
    await writeFile(file, intact);
    const older = { internal: INTERNAL_VERSION, external: 1 };
    await expect(
      restoreBackup(database.engine, file, 'The backup', older, updating(database), signal),
    ).rejects.toMatchObject({
      code: 'CONFLICT',
      message: `The backup has version 2 of the application's schema, but this release knows only version 1; upgrade all members before restoring it`,
    });
    expect(await namesIn(database, 'items')).toEqual(['kept']);
  });
});

describe.each(ENGINES)('an untrusted backup on $name', ({ open }) => {
  let database: OpenDatabase;
  beforeAll(async () => {
    database = await open();
    await migrate(database);
    await addMember(database, 'c1');
    await database.engine.run(
      `CREATE TRIGGER own AFTER INSERT ON later BEGIN UPDATE core_cluster_members SET role = role; END`,
    );
  });
  afterAll(() => database.close());

  type Forged = Partial<SchemaObject> & Pick<SchemaObject, 'sql'>;
  type Forge = (object: Forged) => Promise<void>;

  /** Writes a backup of this database with one extra object that claims to belong to the application. */
  const forgeText: Forge = (object) =>
    writeTextBackup(file, database.engine, textHeader, [
      { kind: 'object', type: 'trigger', name: 'x', table: 'items', ...object },
    ]);

  const forgeFile: Forge = async (object) => {
    const { type = 'trigger', name = 'x', table = 'items', sql } = object;
    await backUp(database);
    // Open the file directly, because the embedded engine would not commit an invalid schema.
    await alterBackup(file, 'dqlite', async (connection) => {
      const harmless = {
        trigger: `CREATE TRIGGER ${name} AFTER INSERT ON items BEGIN SELECT 1; END`,
        view: `CREATE VIEW ${name} AS SELECT 1`,
        table: `CREATE TABLE ${name} (secret TEXT)`,
        index: `CREATE INDEX ${name} ON items (number)`,
      };
      await connection.run(harmless[type]);
      await connection.run('PRAGMA writable_schema = ON');
      await connection.run('UPDATE sqlite_master SET sql = ?, tbl_name = ? WHERE name = ?', [
        sql,
        table,
        name,
      ]);
    });
  };

  const insert = `INSERT INTO core_token_records (name, secret) VALUES ('x', 'y')`;
  const uses = /uses the framework's table core_\w+/;
  const doesNotCreate = /does not create that object/;

  it.each<[string, Forged, RegExp]>([
    ['a trigger', { sql: `CREATE TRIGGER x AFTER INSERT ON items BEGIN ${insert}; END` }, uses],
    [
      'a trigger that quotes the name',
      { sql: `CREATE TRIGGER x AFTER INSERT ON items BEGIN DELETE FROM 'Core_Token_Records'; END` },
      uses,
    ],
    [
      'a trigger on the tokens that claims to be one on items',
      { sql: `CREATE TRIGGER x AFTER INSERT ON core_token_records BEGIN SELECT 1; END` },
      uses,
    ],
    [
      'a temporary trigger',
      { sql: `CREATE TEMP TRIGGER x AFTER INSERT ON items BEGIN SELECT 1; END` },
      doesNotCreate,
    ],
    [
      'a view',
      { type: 'view', table: 'x', sql: 'CREATE VIEW x AS SELECT secret FROM [core_token_records]' },
      uses,
    ],
    [
      'a table created from the tokens',
      { type: 'table', table: 'x', sql: 'CREATE TABLE x AS SELECT * FROM core_token_records' },
      uses,
    ],
    [
      'a table that references the tokens',
      { type: 'table', table: 'x', sql: 'CREATE TABLE x (t INT REFERENCES core_token_records)' },
      uses,
    ],
    [
      'a table that claims to be another',
      { type: 'table', table: 'x', sql: 'CREATE TABLE core_new (secret TEXT)' },
      doesNotCreate,
    ],
    [
      'an index on the members',
      { type: 'index', sql: 'CREATE UNIQUE INDEX x ON core_cluster_members (schema_external)' },
      uses,
    ],
  ])('is rejected if it contains %s', async (_what, object, reason) => {
    const schema = () =>
      database.engine.run('SELECT type, name, sql FROM sqlite_master ORDER BY 1, 2');
    const before = (await schema()).rows;
    await forgeText(object);
    await expect(restore(database)).rejects.toThrow(reason);
    await forgeFile(object);
    // For some of these objects, SQLite itself rejects the file.
    await expect(restore(database)).rejects.toThrow(
      new RegExp(`${reason.source}|not a valid backup: .*malformed`),
    );
    expect((await schema()).rows).toEqual(before);
  });

  it("cannot change the counters of the framework's tables, however their names are encoded", async () => {
    const [name = ''] = ['core_cluster_members'].map((text) => Buffer.from(text).toString('hex'));
    const row = [`CAST(X'${name.toUpperCase()}' AS TEXT)`, '99'];
    await writeTextBackup(file, database.engine, textHeader, [
      { kind: 'rows', table: 'sqlite_sequence', columns: ['name', 'seq'], rows: [row] },
    ]);
    await restore(database);
    const sequence = `SELECT seq FROM sqlite_sequence WHERE name = 'core_cluster_members'`;
    expect((await database.engine.run(sequence)).rows).toEqual([[1]]);
    await backUp(database);
    await alterBackup(file, database.engine.name, async (connection) => {
      await connection.run('UPDATE sqlite_sequence SET seq = 99');
    });
    await restore(database);
    expect((await database.engine.run(sequence)).rows).toEqual([[1]]);
  });

  it("may contain the application's existing triggers, and foreign keys to the member table", async () => {
    await forgeFile({
      type: 'table',
      name: 'seats',
      table: 'seats',
      sql: 'CREATE TABLE seats (member INT REFERENCES core_cluster_members(id) ON DELETE CASCADE, schemas INT)',
    });
    await restore(database);
    expect(await namesIn(database, "pragma_table_info('seats')")).toEqual(['member', 'schemas']);
    const { rows } = await database.engine.run(`SELECT name FROM sqlite_master WHERE name = 'own'`);
    expect(rows).toEqual([['own']]);
  });
});

describe.each(ENGINES)('a backup with an older schema on $name', ({ open }) => {
  let database: OpenDatabase;
  beforeAll(async () => {
    database = await open();
  });
  afterAll(() => database.close());
  const [first] = external;
  const tables = async () => {
    const { rows } = await database.engine.run(
      `SELECT (SELECT group_concat(name) FROM items), (SELECT max(version) FROM schemas WHERE type = 1)`,
    );
    return rows[0];
  };

  it('is migrated within the restore transaction, or not restored at all', async () => {
    if (first === undefined) throw new Error('expected at least one migration');
    await migrate(database, [first]);
    await database.engine.run(`INSERT INTO items (name) VALUES ('old')`);
    await backUp(database);
    await migrate(database);
    await database.engine.run(`UPDATE items SET name = 'new'`);

    const failing: SchemaUpdate = async (db) => {
      await db.execute('CREATE TABLE later (id INTEGER)');
      await db.execute('INSERT INTO missing VALUES (1)');
    };
    await expect(restore(database, [first, failing])).rejects.toThrow(
      /^Failed to apply update 2: .*missing/,
    );
    expect(await tables()).toEqual(['new', 2]);

    const seen: unknown[] = [];
    const watching: SchemaUpdate = async (db) => {
      await db.execute('CREATE TABLE later (id INTEGER)');
      seen.push(await tables());
    };
    await restore(database, [first, watching]);
    expect(seen).toEqual([['new', 2]]);
    expect(await tables()).toEqual(['old', 2]);
    expect((await database.engine.run('SELECT count(*) FROM later')).rows).toEqual([[0]]);
  });
});

const migration = (name: string, table: string): ExternalUpdate =>
  class {
    readonly name = name;
    async up(db: QueryRunner): Promise<void> {
      await db.query(`CREATE TABLE ${table} (name TEXT)`);
    }
    async down(): Promise<void> {}
  };

describe.each(ENGINES)('the application of a backup on $name', ({ open }) => {
  const notes = migration('CreateNotes1700000000000', 'notes');
  const devices = migration('AddDevices1800000000001', 'devices');
  const ours = [notes, migration('AddOrders1800000000000', 'orders')];
  let shop: OpenDatabase;
  let other: OpenDatabase;
  beforeEach(async () => {
    [shop, other] = [await open(), await open()];
    await migrate(shop, ours);
    await shop.engine.run(`INSERT INTO orders VALUES ('ours')`);
  });
  afterEach(() => Promise.all([shop.close(), other.close()]));

  async function backUpWithoutHistory(database: OpenDatabase): Promise<void> {
    await backUp(database);
    await alterBackup(file, database.engine.name, async (connection) => {
      await connection.run('DELETE FROM core_schema_updates');
    });
  }

  it('is rejected if it has a hotfix in the place of another migration', async () => {
    const fix: SchemaUpdate = async (db) => void (await db.execute('DELETE FROM notes'));
    await migrate(shop, [...ours, fix]);
    await migrate(other, [notes, fix]);
    await backUp(other);
    await expect(restore(shop, [...ours, fix])).rejects.toThrow(
      "its migration 2 is fix, which is this cluster's migration 3",
    );
    expect(await namesIn(shop, 'orders')).toEqual(['ours']);
  });

  it("is rejected if it has a feature's hotfix in a position that the release has exchanged", async () => {
    const [first, fix, second] = ['first', 'fix', 'second'].map((name) =>
      namedMigration(name, (db) => db.execute(`CREATE TABLE IF NOT EXISTS ${name} (id INTEGER)`)),
    );
    const apply = (dataSource, migrations) =>
      sessionsOf(dataSource)((session) =>
        applyMigrations(session, {
          external: ours,
          features: [parseFeature({ name: 'library', migrations })],
        }),
      );
    await apply(shop.dataSource, [first, fix]);
    await backUp(shop);
    await apply(shop.dataSource, [first, fix, second]);
    const update = async (engine) => {
      const restored = await shop.dataSource.onEngine(engine).initialize();
      await apply(restored, [first, second, fix]).finally(() => restored.destroy());
    };
    const release = { ...versions, external: 2, features: new Map([['library', 3]]) };

    await expect(
      restoreBackup(shop.engine, file, 'The backup', release, update, signal),
    ).rejects.toThrow('the database has fix as migration 2');
  });

  it.each([
    ['its first migration', [devices], backUp, 'its first migration is AddDevices'],
    ['a later migration', [notes, devices], backUp, 'its migration 2 is AddDevices'],
    ['its tables, without a history', [notes, devices], backUpWithoutHistory, 'create (orders)'],
    ['its tables, with migration functions', external, backUp, 'create (notes, orders)'],
    [
      'its tables, with an edited migration',
      [migration('CreateNotes1700000000000', 'devices')],
      backUp,
      'create (notes)',
    ],
  ])('is recognized as another by %s', async (_, theirs, write, message) => {
    await migrate(other, theirs);
    await write(other);
    await expect(restore(shop, ours)).rejects.toThrow(message);
    expect(await namesIn(shop, 'orders')).toEqual(['ours']);
  });

  it.each([backUp, backUpWithoutHistory])(
    'is the same despite a renamed migration and other tables, which are listed first (%#)',
    async (write) => {
      await migrate(other, [migration('Renamed1700000000000', 'NOTES')]);
      await other.engine.run(`INSERT INTO notes VALUES ('saved')`);
      await other.engine.run(`CREATE VIRTUAL TABLE words USING fts5(name)`);
      await other.engine.run(`INSERT INTO words VALUES ('found')`);
      await write(other);
      await shop.engine.run('CREATE VIRTUAL TABLE search USING fts5(name)');

      const backup = await inspectBackup(file, file, shop.engine.name, signal);
      const { droppedTables } = await previewRestore(shop.engine, backup, versions, signal);
      expect(droppedTables).toEqual(['orders', 'search']);
      expect(await namesIn(shop, 'orders')).toEqual(['ours']);

      expect(await restore(shop, ours)).toMatchObject({ droppedTables });
      expect(await namesIn(shop, 'notes')).toEqual(['saved']);
      expect(await namesIn(shop, `words('found')`)).toEqual(['found']);
      expect(await namesIn(shop, 'orders')).toEqual([]);
    },
  );

  it('is the same if its migrations cannot run again', async () => {
    await backUp(shop);
    await shop.engine.run('CREATE TABLE scratch (name)');
    await restore(shop, [notes, () => Promise.reject(new Error('needs imported tables'))]);
    expect(await namesIn(shop, 'orders')).toEqual(['ours']);
  });
});
