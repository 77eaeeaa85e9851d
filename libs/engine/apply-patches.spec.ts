import { existsSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root, temporaryFolder } from './support/folder.fixture.js';
import { applyPatches } from './apply-patches.mjs';
import { SERIES, SQLITE_SERIES } from './series.mjs';

const PATCHES = [...SERIES, ...SQLITE_SERIES];
const MAX_INSERTED_LINES = 7;
const filesOf = async (folder) => (await readdir(join(import.meta.dirname, folder))).sort();

it.each([
  ['is missing', 'other\n'],
  ['occurs twice', 'anchor\nanchor\n'],
])('fails, and names the patch and the file, when an anchor %s', async (_, source) => {
  const tree = await temporaryFolder();
  await writeFile(join(tree, 'a.c'), source);
  const patch = { name: 'example', edits: [{ file: 'a.c', after: 'anchor', insert: '!' }] };

  await expect(applyPatches(tree, [patch])).rejects.toThrow(
    'The patch example does not apply to a.c',
  );
  expect(await readFile(join(tree, 'a.c'), 'utf8')).toBe(source);
});

it('has every patch in the series, and every C file in one patch', async () => {
  expect(PATCHES.map(({ name }) => `${name}.mjs`).sort()).toEqual(await filesOf('patches'));
  expect(PATCHES.flatMap(({ files = [] }) => files).sort()).toEqual(await filesOf('c'));
});

it('has a test for every patch, and names only files that exist', () => {
  const untested = PATCHES.filter(({ tests }) => !tests.some((test) => test.endsWith('spec.ts')));
  expect(untested.map(({ name }) => name)).toEqual([]);
  const tests = PATCHES.flatMap((patch) => patch.tests);
  expect(tests.filter((test) => !existsSync(join(root, test)))).toEqual([]);
});

it('keeps longer code in C files', () => {
  const texts = PATCHES.flatMap(({ edits = [] }) => edits.map((it) => it.insert ?? it.replace));
  expect(texts.filter((text) => text.trim().split('\n').length > MAX_INSERTED_LINES)).toEqual([]);
});

it('has a dated notice of modification for the current revision', async () => {
  const read = (file) => readFile(join(import.meta.dirname, file), 'utf8');
  const [, revision] = /engine_revision\(void\)\s*{\s*return (\d+)/.exec(
    await read('c/identity.c'),
  );
  expect(await read('package/NOTICE')).toMatch(new RegExp(`revision ${revision}, dated \\d{4}-`));
});
