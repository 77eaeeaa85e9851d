/** Tests the framework's transactions while the application has one open. */
import { AsyncResource } from 'node:async_hooks';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { CoreTables } from './core-tables.js';

const ONLINE = { open: true, transactions: true, text: 'Database is online' };

let dataSource: DqliteDataSource;
let releaseLock: () => void;
let holding: Promise<void>;

beforeEach(async () => {
  dataSource = new DqliteDataSource({
    engine: new SqliteEngine({ file: ':memory:' }),
    entities: [],
  });
  await dataSource.initialize();
  await new Promise<void>((held) => {
    holding = dataSource.transaction(
      () =>
        new Promise<void>((resolve) => {
          releaseLock = resolve;
          held();
        }),
    );
  });
});
afterEach(async () => {
  releaseLock();
  await holding;
  await dataSource.destroy();
});

describe("a member's first write", () => {
  it('times out after the ready timeout', async () => {
    const coreTables = new CoreTables(dataSource, () => ONLINE, 40);
    await expect(coreTables.writeEarly(async () => undefined)).rejects.toMatchObject({
      code: 'TIMEOUT',
      message: expect.stringMatching(/within \d{1,2} ms/),
    });
  });

  it('succeeds if the lock is released within that timeout', async () => {
    const coreTables = new CoreTables(dataSource, () => ONLINE, 60_000);
    const written = coreTables.writeEarly(async () => 'written');
    releaseLock();
    await expect(written).resolves.toBe('written');
  });
});

describe("a read of the framework's tables", () => {
  it("does not use the snapshot of the caller's read transaction", async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'microcluster-core-tables-'));
    const engine = new SqliteEngine({ file: join(directory.path, 'db.sqlite') });
    const source = await new DqliteDataSource({ engine }).initialize();
    await using _closing = { [Symbol.asyncDispose]: () => source.destroy() };
    const createUsers = AsyncResource.bind(() =>
      source.query('CREATE TABLE core_management_users (name text)'),
    );
    const coreTables = new CoreTables(source, () => ONLINE, 60_000);
    await source.readTransaction(async () => {
      await source.query('SELECT * FROM sqlite_master');
      await createUsers();
      expect(await coreTables.read(({ users }) => users.exists())).toBe(true);
    });
  });
});
