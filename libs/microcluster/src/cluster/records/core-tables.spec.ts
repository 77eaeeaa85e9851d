/** Tests the timeout of the writes of a bootstrap or join, on a database that another transaction has locked. */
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
