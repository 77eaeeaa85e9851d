import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DqliteDataSource, SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { guardedEngine } from './engine-wrappers.js';
import { MemoryGuard } from './memory-guard.js';

const MIB = 1024 * 1024;
const silent = { log: () => undefined, error: () => undefined };

describe('a database that outgrows the available memory', () => {
  let directory: string;
  let engine: SqlEngine;
  let guard: MemoryGuard;
  let available: number;

  beforeEach(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'memory-'));
    available = 1000 * MIB;
    const sql = new SqliteEngine({ file: path.join(directory, 'db') });
    guard = new MemoryGuard({
      processId: () => 1,
      sql,
      storage: { setMemory: () => Promise.resolve() },
      logger: silent,
      intervalMs: 10,
      exemptTables: ['Leases'],
      read: () => Promise.resolve({ own: 60 * MIB, available, total: Infinity }),
    });
    engine = guardedEngine(sql, {
      space: { hasSpace: true, requireSpace: () => undefined },
      growth: guard,
    });
    await engine.open();
    await engine.run('CREATE TABLE items (id INTEGER PRIMARY KEY, body BLOB)');
    await engine.run('CREATE TABLE core_token_records (name TEXT)');
    await engine.run('CREATE TABLE leases (name TEXT)');
    await engine.run('INSERT INTO items (body) VALUES (zeroblob(27000000))');
  });
  afterEach(async () => {
    await guard.close();
    await engine.close();
    await rm(directory, { recursive: true });
  });

  const insert = () => engine.run('INSERT INTO items (body) VALUES (zeroblob(10))');

  it('rejects the inserts of an optimistic transaction without a retry, and allows its deletes', async () => {
    const source = await new DqliteDataSource({ engine }).initialize();
    available = MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    let attempts = 0;
    const run = (sql: string) =>
      source.optimisticTransaction(async (manager, writes) => {
        attempts += 1;
        await manager.query('SELECT count(*) FROM items');
        writes.add({ sql });
      });
    await expect(run('INSERT INTO items DEFAULT VALUES')).rejects.toMatchObject({
      code: 'MEMORY_FULL',
    });
    await run('DELETE FROM items');
    expect(attempts).toBe(2);
  });

  it('rejects inserts inside and outside transactions, and allows all other statements', async () => {
    await insert();
    available = MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    await expect(insert()).rejects.toMatchObject({
      code: 'MEMORY_FULL',
      status: 507,
      message:
        'The database has 26 MiB, for which a member needs 65 MiB of memory, but this member has only 64 MiB, so inserts are rejected; delete what is not needed, or give the members more memory',
    });
    const batch = [{ sql: 'INSERT INTO items DEFAULT VALUES', parameters: [] }];
    await expect(engine.batch(batch)).rejects.toMatchObject({
      code: 'MEMORY_FULL',
    });
    const connection = await engine.acquire();
    await connection.begin('immediate');
    await expect(
      connection.run('WITH x AS (SELECT 1) INSERT OR IGNORE INTO "items" (id) SELECT * FROM x'),
    ).rejects.toMatchObject({ code: 'MEMORY_FULL' });
    await connection.run('UPDATE items SET body = NULL WHERE id = 2');
    await connection.commit();
    await connection.release();
    await engine.run(`INSERT INTO core_token_records VALUES ('larger')`);
    await engine.run(`INSERT INTO leases VALUES ('exempt')`);
    expect((await engine.run('SELECT count(*) FROM items')).rows).toEqual([[2]]);
  });

  it('leaves a transaction that has changed the schema to the leader', async () => {
    available = MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    const connection = await engine.acquire();
    await connection.begin('immediate');
    await connection.run('CREATE TABLE copy (id)');
    await connection.run('INSERT INTO copy SELECT id FROM items');
    await connection.commit();
    await connection.release();
    expect((await engine.run('SELECT count(*) FROM copy')).rows).toEqual([[1]]);
  });

  it('accepts inserts again after rows are deleted or memory is added', async () => {
    available = MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    await engine.run('DELETE FROM items');
    await expect.poll(() => guard.isMemoryLow).toBe(false);
    await insert();
    await engine.run('INSERT INTO items (body) VALUES (zeroblob(27000000))');
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    available = 1000 * MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(false);
  });
});
