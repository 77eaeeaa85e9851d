import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir, totalmem } from 'node:os';
import path from 'node:path';
import { SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lacksMemory } from './decide-memory.js';
import { guardedEngine } from './guarded-engine.js';
import { MemoryGuard } from './memory-guard.js';
import { processMemory } from './process-memory.js';

const MIB = 1024 * 1024;
const silent = { log: () => undefined, error: () => undefined };

it.each([
  ['1 GiB with 2.5 GiB of memory', false, 2560, 1024, 0, false],
  ['1 GiB with less memory', false, 2559, 1024, 0, true],
  ['1 GiB with slightly more memory', true, 2600, 1024, 0, true],
  ['1 GiB with 10% more memory', true, 2817, 1024, 0, false],
  ['1 GiB with free pages', true, 2000, 1024, 2, false],
  ['a small database on a small machine that is full', false, 30, 10, 0, false],
])('%s (previously rejecting: %s)', (_what, before, reachable, database, reusable, expected) => {
  const use = {
    reachable: reachable * MIB,
    database: database * MIB,
    reusable: reusable * MIB,
  };
  expect(lacksMemory(before, use)).toBe(expected);
});

it('reads the memory of a process and its machine', async () => {
  const { used, available } = await processMemory(process.pid);
  expect(used).toBeGreaterThan(10 * MIB);
  expect(used).toBeLessThan(totalmem());
  expect(available).toBeGreaterThan(0);
  expect(available).toBeLessThanOrEqual(totalmem());
});

describe('a database that outgrows the available memory', () => {
  let directory: string;
  let engine: SqlEngine;
  let guard: MemoryGuard;
  let available: number;

  beforeEach(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'memory-'));
    available = 100 * MIB;
    const sql = new SqliteEngine({ file: path.join(directory, 'db') });
    guard = new MemoryGuard({
      processId: () => 1,
      sql,
      logger: silent,
      intervalMs: 10,
      exemptTables: ['Leases'],
      read: () => Promise.resolve({ used: 4 * MIB, available }),
    });
    engine = guardedEngine(sql, {
      space: { hasSpace: true, requireSpace: () => undefined },
      growth: guard,
      survivesFullDisk: () => true,
    });
    await engine.open();
    await engine.run('CREATE TABLE items (id INTEGER PRIMARY KEY, body BLOB)');
    await engine.run('CREATE TABLE core_token_records (name TEXT)');
    await engine.run('CREATE TABLE leases (name TEXT)');
    await engine.run('INSERT INTO items (body) VALUES (zeroblob(4000000))');
  });
  afterEach(async () => {
    await guard.close();
    await engine.close();
    await rm(directory, { recursive: true });
  });

  const insert = () => engine.run('INSERT INTO items (body) VALUES (zeroblob(10))');

  it('rejects inserts inside and outside transactions, and allows all other statements', async () => {
    await insert();
    available = MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    await expect(insert()).rejects.toMatchObject({
      code: 'MEMORY_FULL',
      status: 507,
      message:
        'The database has 4 MiB, for which a member needs 10 MiB of memory, but this member has only 5 MiB, so inserts are rejected; delete what is not needed, or give the members more memory',
    });
    const batch = [{ sql: 'INSERT INTO items DEFAULT VALUES', parameters: [] }];
    await expect(engine.run('SELECT 1', [], { batch })).rejects.toMatchObject({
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

  it('accepts inserts again after rows are deleted or memory is added', async () => {
    available = MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    await engine.run('DELETE FROM items');
    await expect.poll(() => guard.isMemoryLow).toBe(false);
    await insert();
    await engine.run('INSERT INTO items (body) VALUES (zeroblob(4000000))');
    await expect.poll(() => guard.isMemoryLow).toBe(true);
    available = 100 * MIB;
    await expect.poll(() => guard.isMemoryLow).toBe(false);
  });
});
