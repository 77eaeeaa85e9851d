/** The kernel's FAT and CIFS drivers cannot run here, so these tests make the same calls fail. */
import { mkdtemp, open, readdir, readFile, rm, stat, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { scheduledName } from '../decide-schedule.js';
import { prepareBackupDirectory } from './backup-directory.js';
import { DirectoryStorage } from './directory-storage.js';

const backup = await readFile(new URL('../legacy/version-1.fixture.jsonl', import.meta.url));
const signal = new AbortController().signal;
const NAMES = [false, true].map((isEncrypted) =>
  scheduledName(new Date(0), '5d1c0b7e', { isEncrypted }),
);
let root: string;

beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'directory-'));
});
afterEach(async () => {
  vi.restoreAllMocks();
  await rm(root, { recursive: true });
});

/** `sync` fails only for directories. */
async function reject(method: 'chmod' | 'sync' | 'writeFile', code: string): Promise<void> {
  await using handle = await open(root);
  const prototype: FileHandle = Object.getPrototypeOf(handle);
  vi.spyOn(prototype, method).mockImplementation(async function (this: FileHandle) {
    if (method === 'sync' && (await this.stat()).isFile()) return;
    throw Object.assign(new Error(`${code}: ${method}`), { code, syscall: method });
  });
}

it.each([
  ['chmod', 'EPERM'],
  ['chmod', 'EACCES'],
  ['chmod', 'ENOTSUP'],
  ['chmod', 'ENOSYS'],
  ['sync', 'EINVAL'],
] as const)('stores backups, but no key, where %s fails with %s', async (method, code) => {
  await reject(method, code);
  const directory = path.join(root, 'new');
  await prepareBackupDirectory(directory, root);
  for (const name of NAMES) {
    await new DirectoryStorage(directory).write(name, Readable.from([backup]), signal);
    expect((await stat(path.join(directory, name))).mode & 0o777).toBe(0o600);
  }
  expect(await readdir(directory)).toEqual(NAMES);
  await expect(writeFileAtomic(path.join(root, 'key'), '', 0o600)).rejects.toThrow(code);
});

it.each([
  ['sync', 'EIO', 'replace the disk'],
  ['writeFile', 'ENOSPC', 'its file system is full'],
  ['writeFile', 'EFBIG', 'FAT32'],
  ['writeFile', 'EACCES', 'chown'],
] as const)('fails with advice if %s fails with %s', async (method, code, advice) => {
  await reject(method, code);
  for (const name of NAMES) {
    const write = new DirectoryStorage(root).write(name, Readable.from([backup]), signal);
    await expect(write).rejects.toThrow(advice);
  }
});
