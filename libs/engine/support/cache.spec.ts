import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, realpath, symlink, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from './folder.fixture.js';
import { cacheEntry, cacheFolder } from './cache.mjs';

const quiet = { log: () => undefined };
const writing =
  (text: string) =>
  ({ target }: { target: string }) =>
    writeFile(join(target, 'file'), text);
const failing = async (folders: { target: string }) => {
  await writing('incomplete')(folders);
  throw new Error('failed');
};
const contentOf = (entry: string) => readFile(join(entry, 'file'), 'utf8');

it('fills an entry once for concurrent callers', async () => {
  const cache = await temporaryFolder();
  const fill = vi.fn<ReturnType<typeof writing>>(writing('first'));
  await Promise.all([1, 2, 3].map(() => cacheEntry(cache, 'entry', fill, quiet)));

  expect(fill).toHaveBeenCalledOnce();
  expect(await readdir(cache)).toEqual(['entry']);
});

it('keeps the entry that a process without the lock has completed first', async () => {
  const cache = await temporaryFolder();
  const entry = await cacheEntry(cache, 'entry', async (folders: { target: string }) => {
    await mkdir(join(cache, 'entry'));
    await writing('first')({ target: join(cache, 'entry') });
    await writing('second')(folders);
  });

  expect(await contentOf(entry)).toBe('first');
  expect(await readdir(cache)).toEqual(['entry']);
});

it('leaves nothing in the cache when filling fails', async () => {
  const cache = await temporaryFolder();
  await expect(cacheEntry(cache, 'entry', failing)).rejects.toThrow('failed');
  expect(await readdir(cache)).toEqual([]);
});

it('replaces an entry only after a successful refresh', async () => {
  const cache = await temporaryFolder();
  const entry = await cacheEntry(cache, 'entry', writing('first'));

  await expect(cacheEntry(cache, 'entry', failing, { refresh: true })).rejects.toThrow('failed');
  expect(await contentOf(entry)).toBe('first');
  await cacheEntry(cache, 'entry', writing('second'), { refresh: true });
  expect(await contentOf(entry)).toBe('second');
});

it('removes the partial folder of a killed process, but not a recent one', async () => {
  const cache = await temporaryFolder();
  for (const name of ['partial-old', 'partial-recent']) await mkdir(join(cache, name));
  await utimes(join(cache, 'partial-old'), 0, 0);

  await cacheEntry(cache, 'entry', writing('first'));
  expect(await readdir(cache)).toEqual(['entry', 'partial-recent']);
});

it("uses the clone's cache when the user's cannot be created", async () => {
  const root = await temporaryFolder();
  await writeFile(join(root, 'file'), '');
  vi.stubEnv('XDG_CACHE_HOME', join(root, 'file'));
  onTestFinished(() => void vi.unstubAllEnvs());

  expect(await cacheFolder(root)).toBe(join(root, 'build', 'cache'));
});

it.each(['', 'relative'])(
  "uses the clone's cache when HOME and XDG_CACHE_HOME are '%s'",
  async (path) => {
    const root = await temporaryFolder();
    vi.stubEnv('HOME', path);
    vi.stubEnv('XDG_CACHE_HOME', path);
    onTestFinished(() => void vi.unstubAllEnvs());

    expect(await cacheFolder(root)).toBe(join(root, 'build', 'cache'));
  },
);

it.each(['jane doe', "o'brien", '$HOME'])(
  'builds outside a cache in the folder %s, and cleans up',
  async (name) => {
    const folder = await temporaryFolder();
    const cache = join(folder, 'link');
    await mkdir(join(folder, name));
    await symlink(name, cache);
    vi.stubEnv('TMPDIR', join(folder, name));
    onTestFinished(() => void vi.unstubAllEnvs());
    let used = '';

    await cacheEntry(cache, 'entry', async ({ scratch }) => void (used = await realpath(scratch)));

    expect(used).toMatch(/^[\w/-]+$/);
    expect(existsSync(used)).toBe(false);
    expect(await readdir(cache)).toEqual(['entry']);
  },
);
