/** The patch series on the downloaded source. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root, temporaryFolder } from './support/folder.fixture.js';
import { run, runOrThrow } from './support/run.mjs';
import { prepareTree } from './recipe.mjs';
import { SERIES } from './series.mjs';
import { obtainSource, unpack } from './source.mjs';

/** Compares two trees, except for the notices of modification. */
const compare = (...args: string[]) =>
  run('diff', ['-r', '-x', '.git', '-I', '^/. Modified for @microcluster', ...args]);
const SAME = { code: 0, output: '' };

it('exports the source that is built, and saves it again without a change', async () => {
  const [folder, cwd] = [await temporaryFolder(), await temporaryFolder()];
  await prepareTree(await obtainSource(folder), join(folder, 'built'));
  for (const name of ['scripts', 'libs/engine', 'package.json']) {
    await cp(join(root, name), join(cwd, name), { recursive: true });
  }

  await runOrThrow(process.execPath, ['scripts/engine-patches.mjs'], { cwd });
  await runOrThrow(process.execPath, ['scripts/engine-patches.mjs', '--save'], { cwd });

  expect(await compare(join(cwd, '.patch-trees/libdqlite'), join(folder, 'built'))).toEqual(SAME);
  expect(await compare(join(cwd, 'libs/engine'), import.meta.dirname)).toEqual(SAME);
});

it('has patches from which git am creates the source that is built', async () => {
  const [folder, cwd] = [await temporaryFolder(), await temporaryFolder()];
  const source = await obtainSource(folder);
  await prepareTree(source, join(folder, 'built'));
  await unpack(source, cwd);
  const env = { PATH: process.env['PATH'], GIT_COMMITTER_NAME: 'A', EMAIL: 'a@example.com' };
  const git = (...args: string[]) => runOrThrow('git', args, { cwd, env });
  await git('init');
  await git('add', '--all', '--force');
  await git('commit', '--author=A <a@example.com>', '--message=Release');

  const patches = join(import.meta.dirname, 'patches/libdqlite');
  await git('am', ...SERIES.map(({ name }) => join(patches, `${name}.patch`)));

  const subjects = (await git('log', '--reverse', '--format=%s')).trimEnd().split('\n');
  expect(subjects).toEqual(['Release', ...SERIES.map(({ title }) => title)]);
  expect(await compare('-x', 'microcluster', cwd, join(folder, 'built'))).toEqual(SAME);
});
