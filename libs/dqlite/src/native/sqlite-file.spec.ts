import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { StoredReal, StoredText } from '../values.js';
import { SqliteFile } from './sqlite-file.js';

let directory: string;
let name: string;
beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'sqlite-file-'));
  name = path.join(directory, 'data.db');
});
afterEach(() => rm(directory, { recursive: true }));

it('persists committed writes and returns values as stored', async () => {
  const written = SqliteFile.open(name, 'write');
  await written.run('CREATE TABLE items (id INTEGER PRIMARY KEY, name TEXT)');
  await written.begin('immediate');
  const inserted = await written.run('INSERT INTO items VALUES (?, ?), (9007199254740993, ?)', [
    1,
    'größer',
    null,
  ]);
  expect(inserted).toEqual({ columns: [], rows: [], rowsAffected: 2 });
  await written.commit();
  await written.begin('immediate');
  await written.run('DELETE FROM items');
  await written.release();
  await written.release();
  await expect(written.run('SELECT 1')).rejects.toMatchObject({ code: 'CLOSED' });

  const read = SqliteFile.open(name, 'read');
  try {
    expect(await read.run('SELECT * FROM items')).toMatchObject({
      columns: ['id', 'name'],
      rows: [
        [1, 'größer'],
        [9007199254740993n, null],
      ],
    });
    await expect(read.run('DELETE FROM items')).rejects.toMatchObject({
      code: 'SQL',
      serverMessage: 'attempt to write a readonly database',
    });
  } finally {
    await read.release();
  }
});

it('binds every value with its own storage class', async () => {
  const large = Buffer.alloc(5000, 'a');
  const file = SqliteFile.open(name, 'write');
  try {
    await file.run('CREATE TABLE cells (value)');
    const values = [
      null,
      -7,
      2n ** 62n,
      1.5,
      new StoredReal(1),
      '',
      'text',
      new StoredText(Buffer.from('a\0b')),
      new StoredText(large),
      Buffer.alloc(0),
      large,
    ];
    // All values use one prepared statement, so no binding may leak into the next run.
    for (const value of values) await file.run('INSERT INTO cells VALUES (?)', [value]);
    const { rows } = await file.run(
      `SELECT typeof(value), CASE typeof(value) WHEN 'text' THEN CAST(value AS BLOB) ELSE value END FROM cells`,
    );
    expect(rows).toEqual([
      ['null', null],
      ['integer', -7],
      ['integer', 2n ** 62n],
      ['real', 1.5],
      ['real', 1],
      ['text', Buffer.alloc(0)],
      ['text', Buffer.from('text')],
      ['text', Buffer.from('a\0b')],
      ['text', large],
      ['blob', Buffer.alloc(0)],
      ['blob', large],
    ]);
  } finally {
    await file.release();
  }
});

it('binds many long strings without corrupting them', async () => {
  const strings = Array.from({ length: 40 }, (_, at) =>
    String.fromCodePoint(0x100 + at).repeat(500_000),
  );
  const file = SqliteFile.open(name, 'write');
  try {
    await file.run('CREATE TABLE strings (value)');
    await file.run(`INSERT INTO strings VALUES ${strings.map(() => '(?)').join()}`, strings);
    const { rows } = await file.run('SELECT value FROM strings');
    expect(rows.map(([value], at) => value === strings[at])).toEqual(strings.map(() => true));
  } finally {
    await file.release();
  }
});

it('interrupts a statement when its signal aborts, and runs the next one', async () => {
  const file = SqliteFile.open(name, 'write');
  try {
    const endless = 'WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c)';
    const counting = file.run(`${endless} SELECT count(*) FROM c`, [], {
      signal: AbortSignal.timeout(50),
    });
    await expect(counting).rejects.toMatchObject({ name: 'TimeoutError' });
    // The event loop keeps running while rows are read.
    const signal = AbortSignal.timeout(50);
    const reading = async () => {
      for await (const _row of file.stream(`${endless} SELECT x FROM c`, [], { signal }));
    };
    await expect(reading()).rejects.toMatchObject({ name: 'TimeoutError' });
    expect((await file.run('SELECT 1 AS one')).rows).toEqual([[1]]);
  } finally {
    await file.release();
  }
});

it('reports a missing or invalid file', async () => {
  expect(() => SqliteFile.open(name, 'read')).toThrow(/data\.db reported: unable to open/);
  await writeFile(name, 'no database, but long enough to be looked at as if it were one'.repeat(9));
  const file = SqliteFile.open(name, 'read');
  await expect(file.run('SELECT * FROM sqlite_master')).rejects.toThrow(/file is not a database/);
  await file.release();
});
