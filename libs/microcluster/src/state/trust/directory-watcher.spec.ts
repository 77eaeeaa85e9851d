import { mkdtemp, mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DirectoryWatcher } from './directory-watcher.js';

it('keeps watching after the directory is replaced', async () => {
  const root = await mkdtemp(join(tmpdir(), 'directory-watcher-'));
  const [watched, next] = [join(root, 'watched'), join(root, 'next')];
  await mkdir(watched);
  await mkdir(next);
  let changes = 0;
  const problems: unknown[] = [];
  const watcher = new DirectoryWatcher(
    watched,
    () => (changes += 1),
    (error) => problems.push(error),
  );
  try {
    await rename(next, watched); // Atomic, because the target is empty.
    await expect.poll(() => changes).toBeGreaterThan(0);
    const before = changes;

    await writeFile(join(watched, 'file'), '');
    await expect.poll(() => changes).toBeGreaterThan(before);
    expect(problems).toEqual([]);
  } finally {
    watcher.close();
    await rm(root, { recursive: true });
  }
});
