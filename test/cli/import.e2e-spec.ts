/** Imports large scripts and SQLite files with `microctl` into a real daemon. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { REPOSITORY, runProgram } from '../support/programs.js';

/** 5 MB in 1,000 statements. */
const SCRIPT = `INSERT INTO books (title) VALUES ('${'x'.repeat(5_000)}');\n`.repeat(1_000);

const WAIT_MS = 60_000;

let cluster: DaemonCluster;
let daemon: Daemon;
let directory: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'import-'));
  cluster = await DaemonCluster.form(1);
  daemon = cluster.member(1);
  await daemon.control('sql', 'CREATE TABLE books (id INTEGER PRIMARY KEY, title TEXT)');
});
afterAll(async () => {
  await cluster.close();
  await rm(directory, { recursive: true });
});

const sqlArguments = (): string[] => ['--state-dir', daemon.stateDir, 'sql', '--transaction', '-'];

/** Needs the write lock. */
const deleteBooks = (): Promise<string> => daemon.control('sql', 'DELETE FROM books');

async function uploads(): Promise<string[]> {
  return (await readdir(daemon.stateDir)).filter((name) => name.startsWith('.wiped.'));
}

function startScript() {
  const program = join(REPOSITORY, 'dist/microctl/main.js');
  const child = spawn(process.execPath, [program, ...sqlArguments()], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  child.stdin.on('error', () => undefined);
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

it('streams a script above 4 MiB, and prints one line', async () => {
  expect(await runProgram('microctl', sqlArguments(), process.env, SCRIPT)).toMatchObject({
    code: 0,
    out: 'Ran 1000 statements, 1000 rows affected\n',
    err: '',
  });
  expect(await deleteBooks()).toBe('Rows affected: 1000\n');
});

it('imports a short script with many writes, which could exceed the timeout of one request', async () => {
  const script = `BEGIN;\n${'INSERT INTO books DEFAULT VALUES;\n'.repeat(6_000)}COMMIT;\n`;
  const { out } = await runProgram('microctl', sqlArguments(), process.env, script);
  expect(out).toBe('Ran 6002 statements, 6000 rows affected\n');
  expect(await deleteBooks()).toBe('Rows affected: 6000\n');
});

it('prints values as they are stored', async () => {
  const out = await daemon.control(
    'sql',
    `CREATE TEMP TABLE v (a, b, c DATETIME, d BOOLEAN, e); INSERT INTO v
     VALUES (X'00FF', 'a' || char(0) || 'b', '2024-01-02 03:04:05', 2, 1.0); SELECT * FROM v`,
  );
  expect(out).toContain(`| X'00FF' | a\\x00b | 2024-01-02 03:04:05 | 2 | 1.0 |`);
});

it('holds no lock for a stalled client, and keeps nothing when it is killed', async () => {
  const child = startScript();
  child.stdin.write(SCRIPT);
  await eventually('the upload', WAIT_MS, async () => expect(await uploads()).toHaveLength(1));
  expect(await deleteBooks()).toBe('Rows affected: 0\n');
  child.kill('SIGKILL');
  await eventually('the cleanup', WAIT_MS, async () => expect(await uploads()).toEqual([]));
  expect(await deleteBooks()).toBe('Rows affected: 0\n');
});

it('rolls back when the client is killed while the statements run', async () => {
  const child = startScript();
  child.stdin.end(SCRIPT + 'UPDATE books SET title = upper(title);\n'.repeat(10_000));
  await eventually('the first statement', WAIT_MS, async () =>
    expect(JSON.stringify(await daemon.request('GET', '/core/control/imports'))).toContain('done'),
  );
  child.kill('SIGKILL');
  await once(child, 'exit');
  expect(await deleteBooks()).toBe('Rows affected: 0\n');
  await eventually('the cleanup', WAIT_MS, async () => expect(await uploads()).toEqual([]));
  expect(await daemon.log()).not.toContain('ERROR');
});

it('imports rows that are only in the write-ahead log, and leaves the files alone', async () => {
  const file = join(directory, 'old.db');
  const input = `.dbconfig no_ckpt_on_close on
PRAGMA journal_mode = WAL;
CREATE TABLE books (title TEXT, id INTEGER PRIMARY KEY); INSERT INTO books VALUES ('Emma', 7);
CREATE TABLE notes (text); CREATE TABLE sessions (id);`;
  execFileSync('sqlite3', [file], { input });
  expect((await stat(`${file}-wal`)).size).toBeGreaterThan(0);
  const files = () => Promise.all([readFile(file), readFile(`${file}-wal`)]);
  const before = await files();
  expect(await daemon.tryControl('import', file, '--exclude', 'sessions')).toMatchObject({
    code: 0,
    out: 'Imported 1 row into 2 tables\n',
    err: 'Created tables and views that no migration has created: "notes"\n',
  });
  expect(await daemon.control('sql', 'SELECT id, title FROM books')).toContain('| 7  | Emma  |');
  expect(await files()).toEqual(before);
});

it.each([
  ['package.json', 'The file is not a SQLite database'],
  ['missing.db', 'There is no file'],
  ['docs', 'is not a regular file'],
])('does not import %s', async (name, message) => {
  const { code, err } = await daemon.tryControl('import', join(REPOSITORY, name));
  expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining(message) });
});
