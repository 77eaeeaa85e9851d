import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { writeFileAtomic, writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { expect, it, onTestFinished } from 'vitest';
import { withFileHint } from '../errors/file-hint.js';

it('names the file when the disk is full, and keeps the old content', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'atomic-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = path.join(directory, 'server.key');
  await writeFileAtomic(file, 'old', 0o600);
  const write = async function* (): AsyncGenerator<Uint8Array> {
    yield Buffer.from('new');
    // Produces a real ENOSPC error.
    await writeFile('/dev/full', 'new');
  };
  const failure: unknown = await writeStreamAtomic(file, write(), 0o600).catch(
    (error: unknown) => error,
  );
  expect(withFileHint(failure).message).toBe(
    `ENOSPC: no space left on device, write '${file}'; its file system is full; delete what is not needed, or enlarge it`,
  );
  expect(await readdir(directory)).toEqual(['server.key']);
  expect(await readFile(file, 'utf8')).toBe('old');
});
