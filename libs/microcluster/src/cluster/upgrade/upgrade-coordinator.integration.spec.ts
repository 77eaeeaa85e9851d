/** Tests the schema gate on a database that loses its leader at each statement. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { WrappedConnection } from '@microcluster/dqlite/internal';
import { ConsoleLogger } from '@nestjs/common';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  leaderLossEngine,
  type LeaderLossEngine,
} from '../../database/engine/leader-loss-engine.fixture.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { executorOf } from '../../database/sql/typeorm-session.js';
import { MembersTable } from '../../database/tables/members-table.js';
import { parseDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { SchemaUpdate } from '../../settings/schema-update.js';
import { UpgradeCoordinator } from './upgrade-coordinator.js';
import { UpgradeNotices } from './upgrade-notices.js';

const NAME = 'n1';
const application = { open: () => Promise.resolve() };
let stateDir: string;
let engine: LeaderLossEngine;
let dataSource: DqliteDataSource;

beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'schema-gate-'));
  await mkdir(path.join(stateDir, 'database'));
  await open();
});
afterEach(async () => {
  await dataSource.destroy();
  await rm(stateDir, { recursive: true });
});

async function open(): Promise<void> {
  engine = leaderLossEngine(new SqliteEngine({ file: ':memory:' }));
  dataSource = new DqliteDataSource({ engine, entities: [] });
  await dataSource.initialize();
}

const firstUpdate: SchemaUpdate = async ({ execute }) => {
  await execute('CREATE TABLE notes (text TEXT)');
};
const secondUpdate: SchemaUpdate = async ({ execute }) => {
  await execute("INSERT INTO notes VALUES ('moved')");
};

/** Creates the gate of a release with these migrations. */
function gateOf(migrations: readonly SchemaUpdate[]): UpgradeCoordinator {
  const logger = new ConsoleLogger({ logLevels: ['fatal'] });
  const args = parseDaemonArgs({ stateDir, version: '1', migrations, logger }, {});
  const versions = { internal: INTERNAL_VERSION, external: migrations.length };
  return new UpgradeCoordinator(args, dataSource, versions, [], new UpgradeNotices(), application);
}

/** Creates a database with one migration and one member. */
async function prepare(): Promise<void> {
  await gateOf([firstUpdate]).apply();
  await dataSource.transaction((manager) =>
    new MembersTable(executorOf(manager)).insertPending({
      name: NAME,
      address: '127.0.0.1:1',
      certificate: 'certificate',
      schemaInternal: INTERNAL_VERSION,
      schemaExternal: 1,
      extensions: [],
    }),
  );
}

/** Adds a member that has recorded a release with a second migration. @param extensions its API extensions */
async function addNewerMember(extensions: readonly string[] = []): Promise<void> {
  await engine.run(
    `INSERT INTO core_cluster_members (name, address, certificate, schema_internal, schema_external, heartbeat, role, api_extensions)
       VALUES ('n2', '127.0.0.1:2', 'other', ${INTERNAL_VERSION}, 2, '2026-01-01 00:00:00+00:00', 'voter', ?)`,
    [JSON.stringify(extensions)],
  );
}

/** Passes the gate with a second migration, and returns the number of statements that it took. */
async function pass(): Promise<number> {
  const before = engine.sent;
  const never = new AbortController().signal;
  await gateOf([firstUpdate, secondUpdate]).pass(NAME, never, () => undefined);
  return engine.sent - before;
}

describe('a Go database', () => {
  it('is migrated from the internal version 5', async () => {
    await prepare();
    await engine.run('DELETE FROM schemas WHERE type = 0 AND version = 6');
    await engine.run('ALTER TABLE core_token_records DROP COLUMN expiry_date');
    await engine.run('UPDATE core_cluster_members SET schema_internal = 5');

    await pass();

    expect(await dataSource.query('SELECT expiry_date FROM core_token_records')).toEqual([]);
  });

  it('is rejected before that version, with what to do', async () => {
    await prepare();
    await engine.run('DELETE FROM schemas WHERE type = 0 AND version > 4');
    await engine.run('ALTER TABLE core_cluster_members RENAME TO internal_cluster_members');

    await expect(pass()).rejects.toThrow('Upgrade the Go application');
  });
});

describe("a member whose release matches the database's schema", () => {
  const never = new AbortController().signal;
  const passAs = (updates: readonly SchemaUpdate[]) =>
    gateOf(updates).pass(NAME, never, () => undefined);

  it('passes while others have recorded a newer release, even if it had recorded that release itself', async () => {
    await prepare();
    await addNewerMember(['more']);
    await passAs([firstUpdate]);
    await engine.run('UPDATE core_cluster_members SET schema_external = 2');
    await passAs([firstUpdate]);
    const versions: unknown = await dataSource.query(
      'SELECT name, schema_external FROM core_cluster_members ORDER BY name',
    );
    expect(versions).toEqual([
      { name: NAME, schema_external: 1 },
      { name: 'n2', schema_external: 2 },
    ]);
  });

  it('passes again without the write lock', async () => {
    await prepare();
    const begin = vi.spyOn(WrappedConnection.prototype, 'begin');
    onTestFinished(() => begin.mockRestore());
    const modes = () => new Set(begin.mock.calls.map(([mode]) => mode));
    await passAs([firstUpdate]);
    expect(modes()).toContain('immediate');
    begin.mockClear();

    await passAs([firstUpdate]);

    expect(modes()).toEqual(new Set(['deferred']));
  });

  it('passes after an upgrade was killed at any statement, and the upgrade then completes', async () => {
    await prepare();
    await addNewerMember();
    const statements = await pass();
    const seen = new Set<number>();
    for (let at = 1; at <= statements; at += 1) {
      await dataSource.destroy();
      await open();
      await prepare();
      await addNewerMember();
      engine.diesAt = engine.sent + at;
      await expect(pass()).rejects.toThrow('was killed');
      engine.diesAt = Infinity;
      const { rows } = await engine.run('SELECT max(version) FROM schemas WHERE type = 1');
      const schema = Number(rows[0]?.[0]);
      seen.add(schema);
      if (schema === 1) await passAs([firstUpdate]);
      await pass();
      const notes: unknown = await dataSource.query('SELECT text FROM notes');
      expect({ at, notes }).toEqual({ at, notes: [{ text: 'moved' }] });
    }
    expect(seen).toEqual(new Set([1, 2]));
  });

  it('is rejected once the migrations are applied, and changes nothing', async () => {
    await prepare();
    await pass();
    await addNewerMember();
    await expect(passAs([firstUpdate])).rejects.toThrow(
      "This node's version is behind, please upgrade",
    );
    const versions: unknown = await dataSource.query(
      'SELECT DISTINCT schema_external FROM core_cluster_members',
    );
    expect(versions).toEqual([{ schema_external: 2 }]);
  });
});

describe('a member that starts with a new release', () => {
  it('records it only if its migrations succeed on a copy of the data', async () => {
    const failing: SchemaUpdate = async ({ execute }) => {
      await execute('INSERT INTO missing VALUES (1)');
    };
    await prepare();
    await addNewerMember();
    await engine.run('UPDATE core_cluster_members SET schema_external = 1');
    const never = new AbortController().signal;
    const start = gateOf([firstUpdate, failing]).pass(NAME, never, () => undefined);
    await expect(start).rejects.toThrow(/^Failed to apply update 2: .*no such table: missing/);
    const versions: unknown = await dataSource.query(
      'SELECT DISTINCT schema_external FROM core_cluster_members',
    );
    expect(versions).toEqual([{ schema_external: 1 }]);
  });

  it('migrates the schema exactly once, whichever statement loses the leader', async () => {
    await prepare();
    const statements = await pass();
    expect(statements).toBeGreaterThan(15);
    for (let at = 1; at <= statements; at += 1) {
      await dataSource.destroy();
      await open();
      await prepare();
      engine.losesAt = engine.sent + at;
      await pass();
      engine.losesAt = Infinity;
      const notes: unknown = await dataSource.query('SELECT text FROM notes');
      expect({ at, notes }).toEqual({ at, notes: [{ text: 'moved' }] });
      const versions: unknown = await dataSource.query(
        'SELECT schema_external FROM core_cluster_members',
      );
      expect({ at, versions }).toEqual({ at, versions: [{ schema_external: 2 }] });
    }
  });
});
