import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  removeTemporaryFiles,
  writeFileAtomic,
  writeStreamAtomic,
  writeStreamToTemporary,
} from './atomic-file.js';

let directory: string;
let file: string;

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'atomic-'));
  file = path.join(directory, 'target');
});

afterEach(() => rm(directory, { recursive: true }));

it('writes a large stream completely and in order, whatever the size of its chunks', async () => {
  const lengths = [1, 700_000, 0, 17_000_000, 3, 1_048_576, 5, 16_000_000, 7];
  const chunks = lengths.map((length, index) => Buffer.alloc(length, index + 1));
  await writeStreamAtomic(file, Readable.from(chunks), 0o600);
  expect((await readFile(file)).equals(Buffer.concat(chunks))).toBe(true);
});

it('sets the mode regardless of the umask', async () => {
  const umask = process.umask(0o077);
  try {
    await writeFileAtomic(file, 'text', 0o644);
  } finally {
    process.umask(umask);
  }
  expect((await stat(file)).mode & 0o777).toBe(0o644);
});

it('removes an abandoned temporary file, but not one that may still be in use', async () => {
  await writeFileAtomic(file, 'old', 0o600);
  const temporary = await writeStreamToTemporary(file, Readable.from([Buffer.from('new')]), 0o600);
  await removeTemporaryFiles(directory, 3_600_000);
  expect(await readFile(temporary, 'utf8')).toBe('new');
  await removeTemporaryFiles(directory);
  expect(await readdir(directory)).toEqual(['target']);
});
