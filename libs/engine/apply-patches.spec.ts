import { existsSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root, temporaryFolder } from './support/folder.fixture.js';
import { applyDiff, applyPatches } from './apply-patches.mjs';
import { SERIES, SQLITE_SERIES } from './series.mjs';

const PATCHES = [...SERIES, ...SQLITE_SERIES];
const MAX_INSERTED_LINES = 7;
const filesOf = async (folder) => (await readdir(join(import.meta.dirname, folder))).sort();

const diff = '--- a/a.c\n+++ b/a.c\n@@ -2,3 +2,3 @@\n a\n-b\n+B\n c\n';

it.each([
  ['at its line, although it matches twice', '\na\nb\nc\na\nb\nc\n', '\na\nB\nc\na\nb\nc\n'],
  ['that has moved', '\n\n\na\nb\nc\nd', '\n\n\na\nB\nc\nd'],
])('applies a hunk %s', (_, source, patched) => {
  expect(applyDiff(source, diff)).toBe(patched);
});

it.each([
  ['has other context', '\na\nb\nC\n', diff],
  ['has moved and matches twice', 'a\nb\nc\na\nb\nc\n', diff],
  ['has lost a line', '\na\nb\nc\n', diff.replace(' c\n', '\n')],
  ['has a malformed header', '\na\nb\nc\n', `${diff}@@ -9 @@\n-x\n`],
  ['creates a file that exists', 'a\n', '--- /dev/null\n+++ b/a.c\n@@ -0,0 +1 @@\n+a\n'],
])('fails, and names the patch and the file, when a hunk %s', async (_, source, text) => {
  const tree = await temporaryFolder();
  await writeFile(join(tree, 'a.c'), source);
  const patch = { ...SERIES[0], name: 'example', diffs: { 'a.c': text } };

  await expect(applyPatches(tree, [patch])).rejects.toThrow(
    'The patch example does not apply to a.c',
  );
  expect(await readFile(join(tree, 'a.c'), 'utf8')).toBe(source);
});

it('has every patch in a series, and every C file in one patch', async () => {
  for (const [project, series] of Object.entries({ libdqlite: SERIES, sqlite: SQLITE_SERIES })) {
    const files = [...series.map(({ name }) => `${name}.patch`), 'series'];
    expect(files.sort()).toEqual(await filesOf(`patches/${project}`));
  }
  expect(PATCHES.flatMap(({ files }) => Object.keys(files)).sort()).toEqual(await filesOf('c'));
});

it('has a test for every patch, and names only files that exist', () => {
  const untested = PATCHES.filter(({ tests }) => !tests.some((test) => test.endsWith('spec.ts')));
  expect(untested.map(({ name }) => name)).toEqual([]);
  const tests = PATCHES.flatMap((patch) => patch.tests);
  expect(tests.filter((test) => !existsSync(join(root, test)))).toEqual([]);
});

it('keeps longer code in C files', () => {
  const longInsertion = new RegExp(`(?:^\\+.+\\n){${MAX_INSERTED_LINES + 1}}`, 'm');
  const diffs = PATCHES.flatMap((patch) => Object.values(patch.diffs));
  expect(diffs.filter((text) => longInsertion.test(text))).toEqual([]);
});

it('has a dated notice of modification for the current revision', async () => {
  const read = (file) => readFile(join(import.meta.dirname, file), 'utf8');
  const [, revision] = /engine_revision\(void\)\s*{\s*return (\d+)/.exec(
    await read('c/identity.c'),
  );
  expect(await read('package/NOTICE')).toMatch(new RegExp(`revision ${revision}, dated \\d{4}-`));
});
