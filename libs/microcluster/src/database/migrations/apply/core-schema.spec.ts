import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openFixtureSession, type FixtureSession } from '../../sql/sqlite-session.fixture.js';
import { readSchemaVersions } from '../../tables/schema-versions.js';
import { applyMigrations } from './migrations.js';

const NOW = new Date('2024-10-22T11:22:33.000Z');

let session: FixtureSession;
beforeEach(async () => {
  session = await openFixtureSession();
});
afterEach(() => session.close());

/** Name, declared type, not null, default and primary key of every column. */
async function columnsOf(table: string): Promise<unknown[]> {
  const rows = await session.query(
    `SELECT name, type, "notnull", dflt_value, pk FROM pragma_table_info('${table}')`,
  );
  return rows.map((row) => Object.values(row));
}

async function uniquesOf(table: string): Promise<unknown[]> {
  const rows = await session.query(
    `SELECT group_concat(info.name) AS columns FROM pragma_index_list('${table}') AS list, pragma_index_info(list.name) AS info
       WHERE list."unique" = 1 GROUP BY list.name ORDER BY 1`,
  );
  return rows.map((row) => row['columns']);
}

async function sqlOf(name: string): Promise<unknown> {
  const [row] = await session.query('SELECT sql FROM sqlite_master WHERE name = ?', [name]);
  return row?.['sql'];
}

async function expectFinalSchema(): Promise<void> {
  expect(await columnsOf('schemas')).toEqual([
    ['id', 'INTEGER', 1, null, 1],
    ['version', 'INTEGER', 1, null, 0],
    ['type', 'INTEGER', 1, null, 0],
    ['updated_at', 'DATETIME', 1, null, 0],
  ]);
  expect(await columnsOf('core_cluster_members')).toEqual([
    ['id', 'INTEGER', 1, null, 1],
    ['name', 'TEXT', 1, null, 0],
    ['address', 'TEXT', 1, null, 0],
    ['certificate', 'TEXT', 1, null, 0],
    ['schema_internal', 'INTEGER', 1, null, 0],
    ['schema_external', 'INTEGER', 1, null, 0],
    ['heartbeat', 'DATETIME', 1, null, 0],
    ['role', 'TEXT', 1, null, 0],
    ['api_extensions', 'TEXT', 1, "'[]'", 0],
  ]);
  expect(await columnsOf('core_token_records')).toEqual([
    ['id', 'INTEGER', 1, null, 1],
    ['name', 'TEXT', 1, null, 0],
    ['secret', 'TEXT', 1, null, 0],
    ['expiry_date', 'DATETIME', 0, null, 0],
  ]);
  expect(await uniquesOf('schemas')).toEqual(['version,type']);
  expect(await uniquesOf('core_cluster_members')).toEqual(['certificate', 'name']);
  expect(await uniquesOf('core_token_records')).toEqual(['name', 'secret']);
  for (const table of ['schemas', 'core_cluster_members', 'core_token_records']) {
    expect(await sqlOf(table)).toMatch(new RegExp(`^CREATE TABLE "${table}" \\(`));
    expect(await sqlOf(table)).toMatch(/AUTOINCREMENT/);
  }
}

async function readSchemas(): Promise<unknown[]> {
  const rows = await session.query(
    'SELECT version, type, updated_at FROM schemas ORDER BY type, version',
  );
  return rows.map((row) => Object.values(row));
}

describe('a fresh database', () => {
  it('ends with the columns, constraints and quoted names of internal version 6', async () => {
    await applyMigrations(session, { external: [], now: NOW });

    await expectFinalSchema();
    const tables = await session.query(
      `SELECT name FROM sqlite_master WHERE name NOT LIKE 'sqlite_%' ORDER BY name`,
    );
    expect(tables.map((row) => row['name'])).toEqual([
      'core_cluster_members',
      'core_token_records',
      'schemas',
    ]);
  });

  it('records six internal versions and one per application migration, in Unix seconds', async () => {
    const external = [
      (executor: FixtureSession) =>
        executor.execute('CREATE TABLE a (id INTEGER)').then(() => undefined),
      (executor: FixtureSession) =>
        executor.execute('CREATE TABLE b (id INTEGER)').then(() => undefined),
    ].map((update) => () => update(session));

    const applied = await applyMigrations(session, {
      external,
      now: NOW,
    });

    expect(applied).toEqual({ internal: [1, 2, 3, 4, 5, 6], external: [1, 2] });
    expect(await readSchemas()).toEqual([
      ...[1, 2, 3, 4, 5, 6].map((version) => [version, 0, 1729596153]),
      ...[1, 2].map((version) => [version, 1, 1729596153]),
    ]);
  });

  it('applies nothing the second time', async () => {
    const target = { external: [], now: NOW };
    await applyMigrations(session, target);

    expect(await applyMigrations(session, target)).toEqual({ internal: [], external: [] });
  });
});

it('reads and rejects the joint version of a Go database from before migration 2', async () => {
  await session.execute('CREATE TABLE schemas (id INTEGER PRIMARY KEY, version INTEGER NOT NULL)');
  await session.execute('INSERT INTO schemas (version) VALUES (1), (2), (3)');

  expect(await readSchemaVersions(session)).toEqual({ internal: 1, external: 2 });
  await expect(applyMigrations(session, { external: [] })).rejects.toThrow(
    'Upgrade the Go application',
  );
});
