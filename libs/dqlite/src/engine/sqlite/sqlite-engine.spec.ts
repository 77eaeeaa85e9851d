import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { DqliteError } from '../../errors/index.js';
import { loadSqlite3 } from './binding.js';
import { SqliteEngine } from './sqlite-engine.js';
import { failCommit, fromSqlite3Error } from './sqlite-errors.js';

describe('SqliteEngine', () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'microcluster-engine-'));
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  it.each(['an abort', 'closing the engine'])(
    'never reports a committed write as not executed after %s',
    async (how) => {
      const engine = new SqliteEngine({ file: join(directory, 'a.sqlite') });
      await engine.open();
      await engine.run('CREATE TABLE t (id INTEGER PRIMARY KEY)');
      // An id beyond 2^53 takes a second statement, after the commit.
      for (let id = 2n ** 60n, turns = 0; turns < 6; turns += 1, id += 1n) {
        const cancel = new AbortController();
        const outcome = engine
          .run('INSERT INTO t VALUES (?)', [id], { signal: cancel.signal })
          .then(
            () => 'committed',
            (error: DqliteError) => (error.code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'nothing'),
          );
        for (let turn = 0; turn < turns; turn += 1) await new Promise(setImmediate);
        await (how === 'an abort' ? cancel.abort() : engine.close());
        const reported = await outcome;
        await engine.open();
        const { rows } = await engine.run('SELECT 1 FROM t WHERE id = ?', [id]);
        expect([rows.length === 1 ? 'committed' : 'nothing', 'unknown']).toContain(reported);
      }
      await engine.close();
    },
  );

  it('reports an I/O error of a commit as an unknown outcome', () => {
    const failure = Object.assign(new Error('SQLITE_IOERR: disk I/O error'), { errno: 10 });
    const cause = fromSqlite3Error(failure, 'a.sqlite');
    expect(() => failCommit(cause)).toThrow(expect.objectContaining({ code: 'OUTCOME_UNKNOWN' }));
  });

  it('rejects with NOT_OPEN before it is opened and after it is closed', async () => {
    const engine = new SqliteEngine({ file: join(directory, 'a.sqlite') });
    const attempts = (): Promise<unknown>[] => [engine.run('SELECT 1'), engine.acquire()];
    for (const attempt of attempts()) {
      await expect(attempt).rejects.toMatchObject({ code: 'NOT_OPEN' });
    }
    await engine.open();
    await engine.open();
    expect(engine.isOpen).toBe(true);
    await engine.close();
    await engine.close();
    for (const attempt of attempts()) {
      await expect(attempt).rejects.toMatchObject({ code: 'NOT_OPEN' });
    }
  });

  it('creates the folder, keeps the data, and uses the write-ahead log', async () => {
    const file = join(directory, 'deep', 'er', 'a.sqlite');
    const first = new SqliteEngine({ file });
    await first.open();
    expect((await first.run('PRAGMA journal_mode')).rows).toEqual([['wal']]);
    await first.run('CREATE TABLE t (x)');
    expect(await first.run('INSERT INTO t VALUES (?), (?)', [1, 'b'])).toMatchObject({
      rowsAffected: 2,
      lastInsertId: 2,
    });
    await first.close();
    const second = new SqliteEngine({ file });
    await second.open();
    expect((await second.run('SELECT x FROM t')).rows).toEqual([[1], ['b']]);
    await second.close();
    expect(existsSync(`${file}-wal`)).toBe(false);
  });

  it('rejects a file that is not a database, and opens once the file is removed', async () => {
    const file = join(directory, 'a.sqlite');
    await writeFile(file, 'this is certainly not a database file, but long enough to look');
    const engine = new SqliteEngine({ file });
    await expect(engine.open()).rejects.toMatchObject({ code: 'SQL', sqliteCode: 26 });
    await rm(file);
    await engine.open();
    await engine.close();
  });

  describe('when it is closed', () => {
    const ENDLESS =
      'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n';

    it('checkpoints the write-ahead log even if connections are busy', async () => {
      const file = join(directory, 'a.sqlite');
      const engine = new SqliteEngine({ file });
      await engine.open();
      await engine.run('CREATE TABLE t (x)');
      const busy = await Promise.all([
        engine.acquire({ write: true }),
        engine.acquire(),
        engine.acquire(),
      ]);
      const outcomes = busy.map((it) => it.run(ENDLESS).catch((error: unknown) => error));
      await engine.close();
      expect(existsSync(`${file}-wal`)).toBe(false);
      for (const outcome of outcomes) expect(await outcome).toMatchObject({ code: 'ABORTED' });
    });

    it('aborts running statements', async () => {
      const engine = new SqliteEngine({ file: join(directory, 'a.sqlite') });
      await engine.open();
      const outcome = engine.run(ENDLESS).catch((error: unknown) => error);
      await engine.run('SELECT 1');
      await engine.close();
      expect(await outcome).toMatchObject({ code: 'ABORTED' });
    });

    it('aborts a statement whose connection is still opening', async () => {
      const engine = new SqliteEngine({ file: join(directory, 'a.sqlite') });
      await engine.open();
      const outcome = engine.run(ENDLESS).catch((error: unknown) => error);
      await engine.close();
      expect(await outcome).toMatchObject({ code: 'ABORTED' });
    });
  });

  it('returns the id of an insert that starts with a comment', async () => {
    const engine = new SqliteEngine({ file: join(directory, 'a.sqlite') });
    await engine.open();
    await engine.run('CREATE TABLE t (id INTEGER PRIMARY KEY)');
    const { lastInsertId } = await engine.run('/* tag */ INSERT INTO t VALUES (?)', [7]);
    await engine.close();
    expect(lastInsertId).toBe(7);
  });

  it('restores the settings that a caller leaves on a connection', async () => {
    const engine = new SqliteEngine({ file: join(directory, 'a.sqlite'), poolSize: 1 });
    await engine.open();
    const connection = await engine.acquire();
    await connection.run('PRAGMA foreign_keys = OFF');
    await connection.run('CREATE TEMP TABLE mine (x)');
    await connection.release();
    expect((await engine.run('PRAGMA foreign_keys')).rows).toEqual([[1]]);
    await expect(engine.run('SELECT * FROM mine')).rejects.toThrow('no such table');
    await engine.close();
  });

  it('tracks transactions that are controlled by SQL statements', async () => {
    const engine = new SqliteEngine({ file: join(directory, 'a.sqlite') });
    await engine.open();
    await engine.run('CREATE TABLE t (x)');
    const connection = await engine.acquire();
    await expect(connection.run('SAVEPOINT s')).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
    });
    await expect(connection.run('COMMIT')).rejects.toMatchObject({ code: 'MISUSE' });
    await connection.run('BEGIN IMMEDIATE');
    expect(connection.inTransaction).toBe(true);
    await connection.run('INSERT INTO t VALUES (1)');
    await connection.run('ROLLBACK');
    await connection.run('BEGIN IMMEDIATE');
    await connection.run('INSERT INTO t VALUES (2)');
    await connection.run('COMMIT');
    expect(connection.inTransaction).toBe(false);
    await connection.run('BEGIN IMMEDIATE');
    await connection.run('INSERT INTO t VALUES (3)');
    await connection.release();
    expect((await engine.run('SELECT x FROM t')).rows).toEqual([[2]]);
    await engine.close();
  });

  it('rolls back a write if RETURNING cannot return its integers exactly', async () => {
    const engine = new SqliteEngine({ file: join(directory, 'a.sqlite') });
    await engine.open();
    await engine.run('CREATE TABLE t (id INTEGER PRIMARY KEY)');
    const insert = 'INSERT INTO t VALUES (?) RETURNING id AS other';
    await expect(engine.run(insert, [2n ** 60n])).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
    });
    expect((await engine.run('SELECT * FROM t')).rows).toEqual([]);
    expect((await engine.run(insert, [5])).rows).toEqual([[5]]);
    await engine.close();
  });

  it('reports SQLITE3_MISSING if sqlite3 cannot be loaded', () => {
    const missing = expect.objectContaining({ code: 'SQLITE3_MISSING' });
    const notInstalled = () => {
      throw new Error('Cannot find module');
    };
    expect(() => loadSqlite3(notInstalled)).toThrow(missing);
    expect(() => loadSqlite3(() => ({}))).toThrow(missing);
  });
});
