/**
 * Checks what a power failure would leave, which is only what has been flushed. Reading a file cannot show that, because
 * the kernel serves unflushed data too. These tests therefore record what each real flush has covered, by inode.
 */
import { fstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { mkdtemp, open, readdir, readFile, rm, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  copyFileAtomic,
  createDirectory,
  moveFile,
  removeFileDurably,
  writeFileAtomic,
  writeStreamAtomic,
  writeStreamToTemporary,
} from './atomic-file.js';

let directory: string;
let file: string;
/** The flushed content of each file, and the flushed names of each directory. */
let disk: { contents: Map<number, string>; names: Map<number, Map<string, number>> };
let beforeFlush: (kind: 'file' | 'directory') => void;

const inodeOf = (name: string): number => statSync(name).ino;
const streamOf = (text: string) => Readable.from([Buffer.from(text)]);
const flushedInode = (name: string) =>
  disk.names.get(inodeOf(path.dirname(name)))?.get(path.basename(name));

/** A file whose name is flushed, but whose content is not, is empty. */
function afterPowerFailure(name: string): string | undefined {
  const inode = flushedInode(name);
  return inode === undefined ? undefined : (disk.contents.get(inode) ?? '');
}

/** A flush covers the state at its start, and counts only once it has ended. */
async function recordFlush(fd: number, flush: () => Promise<void>): Promise<void> {
  const status = fstatSync(fd);
  const opened = `/proc/self/fd/${fd}`;
  beforeFlush(status.isDirectory() ? 'directory' : 'file');
  if (status.isDirectory()) {
    const names = new Map(readdirSync(opened).map((name) => [name, inodeOf(`${opened}/${name}`)]));
    await flush();
    disk.names.set(status.ino, names);
  } else {
    const content = readFileSync(opened, 'utf8');
    await flush();
    disk.contents.set(status.ino, content);
  }
}

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'flushes-'));
  file = path.join(directory, 'target');
  disk = { contents: new Map(), names: new Map() };
  beforeFlush = () => undefined;
  const handle = await open(directory);
  await handle.close();
  const prototype: FileHandle = Object.getPrototypeOf(handle);
  for (const method of ['sync', 'datasync'] as const) {
    const flush = prototype[method];
    vi.spyOn(prototype, method).mockImplementation(function (this: FileHandle) {
      return recordFlush(this.fd, () => flush.call(this));
    });
  }
});

afterEach(async () => {
  vi.restoreAllMocks();
  await rm(directory, { recursive: true });
});

const WRITES: Record<string, (text: string) => Promise<void>> = {
  writeFileAtomic: (text) => writeFileAtomic(file, text, 0o600),
  writeStreamAtomic: (text) => writeStreamAtomic(file, streamOf(text), 0o600),
  moveFile: async (text) =>
    moveFile(await writeStreamToTemporary(file, streamOf(text), 0o600), file),
  copyFileAtomic: async (text) => {
    await writeFileAtomic(`${file}.source`, text, 0o600);
    await copyFileAtomic(`${file}.source`, file);
  },
};

it.each(Object.entries(WRITES))(
  '%s survives a power failure once it resolves',
  async (_, write) => {
    for (const text of ['old', 'new']) {
      await write(text);
      expect(afterPowerFailure(file)).toBe(text);
    }
  },
);

// The kernel may store a rename before the directory is flushed.
it.each(Object.entries(WRITES))(
  '%s never gives the name to unflushed content',
  async (_, write) => {
    await write('old');
    const seen = new Set<string | undefined>();
    beforeFlush = () => seen.add(disk.contents.get(inodeOf(file)));

    await write('new');

    expect([...seen]).toEqual(['old', 'new']);
  },
);

it('keeps the old content, and no temporary file, if the new content cannot be flushed', async () => {
  await writeFileAtomic(file, 'old', 0o600);
  beforeFlush = () => {
    throw Object.assign(new Error('EIO: i/o error, fsync'), { code: 'EIO' });
  };

  await expect(writeFileAtomic(file, 'new', 0o600)).rejects.toMatchObject({ code: 'EIO' });

  expect(await readFile(file, 'utf8')).toBe('old');
  expect(await readdir(directory)).toEqual(['target']);
});

it('fails if the directory cannot be flushed', async () => {
  beforeFlush = (kind) => {
    if (kind === 'directory') throw new Error('EIO: i/o error, fsync');
  };

  await expect(writeFileAtomic(file, 'new', 0o600)).rejects.toThrow('EIO');
});

it('a removed file does not return after a power failure', async () => {
  await writeFileAtomic(file, 'old', 0o600);
  expect(afterPowerFailure(file)).toBe('old');

  await removeFileDurably(file);

  expect(afterPowerFailure(file)).toBeUndefined();
});

it('a new directory survives a power failure', async () => {
  await createDirectory(file, 0o700);

  expect(flushedInode(file)).toBe(inodeOf(file));
});
