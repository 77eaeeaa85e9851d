import { afterEach, beforeEach, expect, it } from 'vitest';
import { openFixtureSession, type FixtureSession } from '../sql/sqlite-session.fixture.js';
import { ExposedKeysTable } from './exposed-keys-table.js';
import { RemovalsTable } from './removals-table.js';
import { TokensTable } from './tokens-table.js';
import { clusterTablesIn, rejectClusterTableChanges } from './cluster-tables.js';
import { applyMigrations } from '../migrations/apply/migrations.js';
import { TABLE_REGISTRY } from './table-registry.js';

let session: FixtureSession;
beforeEach(async () => {
  session = await openFixtureSession();
  await applyMigrations(session, { external: [] });
});
afterEach(() => session.close());

it('registers every framework table, including those that are created on first use', async () => {
  const tokens = new TokensTable(session);
  const now = new Date();
  await tokens.issue({ name: 'a', secret: 's', expiresAt: undefined, anyName: true }, now);
  await tokens.reserve('s', 'certificate', now);
  await new RemovalsTable(session).begin({ name: 'a', address: 'b', nodeId: undefined });
  await new ExposedKeysTable(session).add({ key: 'k', how: 'table', member: 'a' });
  const rows = await session.query(
    `SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'`,
  );
  const names = rows.map((row) => String(row['name']));
  expect(names.filter((name) => !TABLE_REGISTRY.isFrameworkTable(name))).toEqual([]);
});

it.each([
  ['Core_Token_Records', 'microcluster', 'keep'],
  ['sqlite_sequence', 'sqlite', 'keep'],
  ['core_settings', 'application', 'replace'],
  ['internal_token_records_archive', 'application', 'replace'],
])('gives %s the owner %s and the restore policy %s', (name, owner, restore) => {
  expect(TABLE_REGISTRY.policyOf(name)).toMatchObject({ owner, restore });
});

it.each([
  ['CREATE VIEW v AS SELECT core_count, "schema" FROM items -- schemas', []],
  ['CREATE VIEW v AS SELECT * FROM "SCHEMAS", `sqlite_master`', ['schemas', 'sqlite_master']],
])('finds in %s %j', (sql, tables) => {
  expect(clusterTablesIn({ type: 'view', sql })).toEqual(tables);
});

it.each([
  'DROP TABLE schemas',
  'SELECT 1; drop table if exists "core_cluster_members";',
  'DROP TABLE main.core_token_records',
  'ALTER TABLE core_cluster_members RENAME TO old',
])('rejects %s, which would break the cluster', (sql) => {
  expect(() => rejectClusterTableChanges(sql)).toThrow('no member would start again');
});

it.each([
  'DROP TABLE items',
  'ALTER TABLE items ADD COLUMN member REFERENCES core_cluster_members (id)',
  "INSERT INTO notes VALUES ('DROP TABLE schemas')",
  'DROP TABLE',
])('allows %s', (sql) => {
  expect(() => rejectClusterTableChanges(sql)).not.toThrow();
});
