/** The patch series on the downloaded source. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root, temporaryFolder } from './support/folder.fixture.js';
import { run, runOrThrow } from './support/run.mjs';
import { prepareTree } from './recipe.mjs';
import { SERIES, SQLITE_SERIES } from './series.mjs';
import { obtainSource } from './source.mjs';

const writeDiffs = (out) =>
  run(process.execPath, ['scripts/engine-patches.mjs', '--out', out], { cwd: root });

it('writes diffs and commits that turn the release into the source that is built', async () => {
  const [folder, diffs, cwd] = [
    await temporaryFolder(),
    await temporaryFolder(),
    await temporaryFolder(),
  ];
  const source = await obtainSource(folder);
  await prepareTree(source, join(folder, 'built'));
  await runOrThrow('tar', ['-xf', source.file, '--strip-components=1'], { cwd });

  expect(await writeDiffs(diffs)).toMatchObject({ code: 0 });
  const files = (await readdir(diffs)).filter((file) => file.endsWith('.patch')).sort();
  for (const file of files) await runOrThrow('git', ['apply', join(diffs, file)], { cwd });

  expect(files).toHaveLength(SERIES.length);
  expect(await run('diff', ['-r', cwd, join(folder, 'built')])).toEqual({ code: 0, output: '' });
  const git = (name, ...args) => runOrThrow('git', args, { cwd: join(diffs, name) });
  for (const [name, series] of [
    ['libdqlite', SERIES],
    ['sqlite', SQLITE_SERIES],
  ]) {
    const subjects = await git(name, 'log', '--reverse', '--format=%s', 'release..');
    expect(subjects.trimEnd().split('\n')).toEqual(series.map(({ title }) => title));
  }
  await git('libdqlite', 'clone', '--quiet', '.', join(folder, 'clone'));
  expect(await run('diff', ['-r', '-x', '.git', cwd, join(folder, 'clone')])).toEqual({
    code: 0,
    output: '',
  });
  expect(await writeDiffs(diffs)).toEqual({
    code: 1,
    output: expect.stringContaining('is not empty'),
  });
});

it('marks only a build from a later release as untested', async () => {
  const source = await obtainSource(await temporaryFolder());
  const isUntested = async (version, sqlite) => {
    const cwd = await temporaryFolder();
    await prepareTree({ ...source, version }, cwd, sqlite);
    const code = await runOrThrow('cc', ['-E', 'microcluster/identity.c'], { cwd });
    return code.includes('microcluster_engine_is_untested');
  };

  expect(await isUntested(source.version)).toBe(false);
  expect(await isUntested('1.18.99')).toBe(true);
  expect(await isUntested(source.version, '3.99.0')).toBe(true);
});
