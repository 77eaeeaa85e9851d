import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { Header } from 'tar';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { backUpDatabase, digestOfContents, packDatabase, unpackDatabase } from './archives.js';

let root: string;
let file: string;
let target: string;

beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'archives-'));
  file = path.join(root, 'recovery_db.tar.gz');
  target = path.join(root, 'recovery_db');
});
afterEach(() => rm(root, { recursive: true, force: true }));

interface Entry {
  readonly path: string;
  readonly type?: 'File' | 'SymbolicLink' | 'Link' | 'Directory' | 'FIFO' | 'CharacterDevice';
  readonly linkpath?: string;
  readonly content?: string;
}

/** Builds an archive from raw entries, including ones that a normal tool would not write. */
function archive(entries: readonly Entry[]): Buffer {
  const blocks = entries.flatMap(({ content = '', type = 'File', ...rest }) => {
    const body = Buffer.alloc(Math.ceil(content.length / 512) * 512);
    body.write(content);
    const header = new Header({ ...rest, type, mode: 0o777, size: content.length });
    const head = Buffer.alloc(512);
    header.encode(head, 0);
    return [head, body];
  });
  return gzipSync(Buffer.concat([...blocks, Buffer.alloc(1024)]));
}

const validEntries: Entry[] = [
  { path: 'cluster.yaml', content: 'a' },
  { path: 'recovery.yaml', content: 'b' },
  { path: 'metadata1', content: 'c' },
];

async function modes(directory: string): Promise<Record<string, string>> {
  const names = (await readdir(directory)).toSorted();
  const entries = await Promise.all(
    names.map(async (name): Promise<[string, string]> => {
      const { mode } = await stat(path.join(directory, name));
      return [name, (mode & 0o777).toString(8)];
    }),
  );
  return Object.fromEntries(entries);
}

describe('the recovery archive', () => {
  it('contains the data and the member lists, but no node-specific files', async () => {
    const database = path.join(root, 'database');
    await mkdir(database);
    const files = ['0000000000000001-0000000000000002', 'open-3', 'snapshot-1-2-3', 'metadata1'];
    const local = ['info.yaml', 'engine', 'node.lock', 'join', 'recovering', 'tmp-snapshot'];
    for (const name of [...files, ...local, 'cluster.yaml', 'recovery.yaml']) {
      await writeFile(path.join(database, name), name);
    }
    await packDatabase(database, file);
    await unpackDatabase(file, target);
    const expected = [...files, 'cluster.yaml', 'recovery.yaml'].toSorted();
    expect(Object.keys(await modes(target))).toEqual(expected);
    expect(await readFile(path.join(target, 'open-3'), 'utf8')).toBe('open-3');
    expect((await stat(file)).mode & 0o777).toBe(0o600);
  });

  it('is unpacked if it consists almost entirely of a preallocated segment', async () => {
    const database = path.join(root, 'database');
    await mkdir(database);
    for (const entry of validEntries) await writeFile(path.join(database, entry.path), 'a');
    await writeFile(path.join(database, 'open-1'), Buffer.alloc(24 * 1024 * 1024));
    await packDatabase(database, file);

    await unpackDatabase(file, target);

    expect((await stat(path.join(target, 'open-1'))).size).toBe(24 * 1024 * 1024);
    expect(await digestOfContents(file)).toMatch(/^[\da-f]{64}$/);
  });

  it('is rejected if a bit is flipped, even if its last entry ends at a buffer boundary', async () => {
    const database = path.join(root, 'database');
    await mkdir(database);
    for (const entry of validEntries) await writeFile(path.join(database, entry.path), 'a');
    await writeFile(path.join(database, 'open-1'), randomBytes(256 * 1024 - 8 * 512));
    await packDatabase(database, file);
    const bytes = await readFile(file);
    bytes[100_000] ^= 1;
    await writeFile(file, bytes);

    await expect(unpackDatabase(file, target)).rejects.toThrow('incorrect data check');
  });

  it('is unpacked in the layout that Go writes, with private modes', async () => {
    const entries: Entry[] = [
      { path: './', type: 'Directory' },
      { path: './dqlite-lock' },
      { path: './info.yaml', content: 'somebody else' },
      ...validEntries.map((entry) => ({ ...entry, path: `./${entry.path}` })),
    ];
    await writeFile(file, archive(entries));
    await unpackDatabase(file, target);
    expect(await modes(target)).toEqual({
      'cluster.yaml': '600',
      metadata1: '600',
      'recovery.yaml': '600',
    });
  });

  it('may have been decompressed by a browser', async () => {
    await writeFile(file, gunzipSync(archive(validEntries)));
    await unpackDatabase(file, target);
    expect(Object.keys(await modes(target))).toHaveLength(validEntries.length);
  });

  it.each<[string, Entry]>([
    ['points outside the directory', { path: '../metadata1' }],
    ['points outside the directory', { path: 'a/../../metadata1' }],
    ['is not a relative file name', { path: '/etc/metadata1' }],
    ['is not a relative file name', { path: 'a\\metadata1' }],
    ['is in a subdirectory', { path: 'a/metadata1' }],
    ['contains a directory', { path: 'a/', type: 'Directory' }],
    [
      'is a SymbolicLink, not a regular file',
      { path: 'metadata2', type: 'SymbolicLink', linkpath: '/x' },
    ],
    ['is a Link, not a regular file', { path: 'metadata2', type: 'Link', linkpath: 'metadata1' }],
    ['is a FIFO, not a regular file', { path: 'metadata2', type: 'FIFO' }],
    ['is a CharacterDevice, not a regular file', { path: 'metadata2', type: 'CharacterDevice' }],
    ['contains "metadata1" twice', { path: './metadata1', content: 'other' }],
  ])('is rejected when it %s: %j', async (reason, entry) => {
    await writeFile(file, archive([...validEntries, entry]));
    await expect(unpackDatabase(file, target)).rejects.toThrow(reason);
    expect(await readdir(root)).toEqual(['recovery_db.tar.gz']);
  });

  it.each<[string, Buffer]>([
    ['not an archive', Buffer.from('hello')],
    ['empty', Buffer.alloc(0)],
    ['truncated', archive(validEntries).subarray(0, 80)],
    ['missing its checksum', archive(validEntries).subarray(0, -8)],
    [
      'missing the member list',
      archive(validEntries.filter(({ path: p }) => p !== 'recovery.yaml')),
    ],
  ])('is rejected when it is %s, and leaves no files behind', async (_what, bytes) => {
    await writeFile(file, bytes);
    await expect(unpackDatabase(file, target)).rejects.toMatchObject({
      code: 'STATE_FILE_UNREADABLE',
      message: expect.stringContaining(`${file} cannot be read: `),
    });
    expect(await readdir(root)).toEqual(['recovery_db.tar.gz']);
  });
});

describe('the pre-recovery backup', () => {
  it('contains the files that a recovery changes, and is private', async () => {
    await writeFile(path.join(root, 'daemon.yaml'), 'me');
    await writeFile(path.join(root, 'server.key'), 'secret');
    await mkdir(path.join(root, 'database'));
    await writeFile(path.join(root, 'database', 'info.yaml'), 'me');
    const backup = await backUpDatabase(root, new Date());
    expect(path.basename(backup)).toMatch(
      /^db_backup\.\d{4}-\d\d-\d\dT\d{6}(Z|[+-]\d{4})\.tar\.gz$/,
    );
    expect((await stat(backup)).mode & 0o777).toBe(0o600);
    const { list } = await import('tar');
    const names: string[] = [];
    await list({ file: backup, onEntry: (entry) => void names.push(entry.path) });
    expect(names).toEqual(['daemon.yaml', 'database/', 'database/info.yaml']);
  });
});
