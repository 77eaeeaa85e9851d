import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { canMount, SmallDisk } from '../../../../dqlite/src/native/small-disk.fixture.js';
import { silentLogger } from '../../settings/settings.fixture.js';
import { decideSpace, reserveOf } from './decide-space.js';
import { guardedEngine } from './engine-wrappers.js';
import { SpaceGuard } from './space-guard.js';

const MIB = 1024 * 1024;
describe('decideSpace', () => {
  it.each([
    ['enough', 64, 'enough'],
    ['enough', 63, 'low'],
    ['low', 64, 'low'],
    ['low', 79, 'low'],
    ['low', 80, 'enough'],
    ['low', 32, 'low'],
    ['low', 31, 'exhausted'],
    ['enough', 31, 'exhausted'],
    ['exhausted', 64, 'exhausted'],
    ['exhausted', 79, 'exhausted'],
    ['exhausted', 80, 'enough'],
  ] as const)('after %s, with %i MiB free, is %s', (before, free, expected) => {
    const space = { free: free * MIB, size: 100_000 * MIB };
    expect(decideSpace(before, space, 64 * MIB)).toBe(expected);
  });

  it('reserves at most a tenth of a small file system', () => {
    expect(reserveOf({ free: 0, size: 100 * MIB }, 64 * MIB)).toBe(10 * MIB);
  });
});

describe('an engine on a disk that fills up', () => {
  let directory: string;
  let engine: SqlEngine;
  let guard: SpaceGuard;
  let free: number;
  let timesLow = 0;

  beforeEach(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'space-'));
    free = 1_000 * MIB;
    timesLow = 0;
    guard = new SpaceGuard({
      directory,
      minimumFreeBytes: 64 * MIB,
      logger: silentLogger,
      intervalMs: 10,
      read: () => Promise.resolve({ free, size: 10_000 * MIB }),
    });
    guard.on('low', () => {
      timesLow += 1;
    });
    engine = guardedEngine(new SqliteEngine({ file: path.join(directory, 'db') }), {
      space: guard,
    });
    await engine.open();
    await engine.run('CREATE TABLE t (v INTEGER)');
  });
  afterEach(async () => {
    await guard.close();
    await engine.close();
    await rm(directory, { recursive: true });
  });

  const insert = (): Promise<unknown> => engine.run('INSERT INTO t VALUES (1)');
  const filled = async (): Promise<void> => {
    free = 5 * MIB;
    await expect.poll(() => timesLow).toBe(1);
  };

  it('accepts deletes, also in a transaction and in a batch', async () => {
    await engine.run('INSERT INTO t VALUES (1), (2), (3)');
    await filled();

    await engine.run('DELETE FROM t WHERE v = 1');
    await engine.batch([{ sql: 'DELETE FROM t WHERE v = 2', parameters: [] }]);
    const connection = await engine.acquire({ write: true });
    await connection.begin('immediate');
    expect((await connection.run('SELECT v FROM t')).rows).toEqual([[3]]);
    await connection.run('DROP TABLE t');
    await connection.commit();
    await connection.release();

    expect((await engine.run('SELECT name FROM sqlite_master')).rows).toEqual([]);
  });

  it('rejects every other write with the directory and a remedy, and still serves reads', async () => {
    await insert();
    const connection = await engine.acquire();
    await filled();
    const rejection = {
      code: 'DISK_FULL',
      status: 507,
      message: `The file system of ${directory} has only 5 MiB left, of which 64 MiB are kept free, so writes are rejected; delete what is not needed, or enlarge it`,
    };
    await expect(insert()).rejects.toMatchObject(rejection);
    const batch = ['SELECT 1', 'DELETE FROM t', 'UPDATE t SET v = 2'].map((sql) => ({
      sql,
      parameters: [],
    }));
    await expect(engine.batch(batch)).rejects.toMatchObject(rejection);
    await engine.batch(batch.slice(0, 1));
    await expect(connection.run('CREATE TABLE u (v)')).rejects.toMatchObject(rejection);
    for (const mode of ['immediate', 'deferred'] as const) {
      await connection.begin(mode);
      await expect(connection.run('UPDATE t SET v = 2')).rejects.toMatchObject(rejection);
      await connection.rollback();
    }
    expect((await engine.run('SELECT count(*) FROM t')).rows).toEqual([[1]]);
    expect((await connection.run('PRAGMA integrity_check')).rows).toEqual([['ok']]);
    await connection.release();
  });

  it('lets an open transaction finish', async () => {
    const connection = await engine.acquire();
    await connection.begin('immediate');
    await connection.run('INSERT INTO t VALUES (2)');
    await filled();
    await connection.run('INSERT INTO t VALUES (3)');
    await connection.commit();
    await connection.release();
    expect((await engine.run('SELECT v FROM t')).rows).toEqual([[2], [3]]);
  });

  it('accepts writes again automatically when space is freed', async () => {
    await filled();
    await expect(insert()).rejects.toMatchObject({ code: 'DISK_FULL' });
    free = 1_000 * MIB;
    await expect.poll(() => insert().then(() => 'written', String)).toBe('written');
  });
});

describe.runIf(canMount)('a real file system of 32 MiB', () => {
  it('is detected as full, and then as having space again', async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'space-'));
    const disk = new SmallDisk(directory, 32);
    const guard = new SpaceGuard({
      directory,
      minimumFreeBytes: 64 * MIB,
      logger: silentLogger,
      intervalMs: 10,
    });
    const spaceStatus = (): string => {
      try {
        guard.requireSpace();
        return 'space';
      } catch (error) {
        return String(error);
      }
    };
    try {
      disk.leave(2);
      await expect.poll(spaceStatus).toContain('has only 2 MiB left, of which 4 MiB are kept free');
      disk.clear();
      await expect.poll(spaceStatus).toBe('space');
    } finally {
      await guard.close();
      disk[Symbol.dispose]();
      await rm(directory, { recursive: true });
    }
  });
});

describe.runIf(canMount)('the embedded engine on a tight disk', () => {
  it('empties a table that is larger than the free space', async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'space-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    using disk = new SmallDisk(directory, 32);
    const file = path.join(directory, 'db');
    let engine = new SqliteEngine({ file });
    await engine.open();
    await engine.run('CREATE TABLE t AS SELECT randomblob(8000000)');
    // Closing deletes the WAL, whose space the delete would reuse.
    await engine.close();
    engine = new SqliteEngine({ file });
    await engine.open();
    disk.leave(1);

    expect(await engine.run('DELETE FROM t').finally(() => engine.close())).toMatchObject({
      rowsAffected: 1,
    });
  });
});
