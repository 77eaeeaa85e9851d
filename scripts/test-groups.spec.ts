/** Checks that `.ci/run --full` runs every test file. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { CI_TOOLS } from './ci-tools/tools.mjs';
import { GROUPS, groupOf, matches, testFiles } from './test-groups.mjs';

const root = dirname(import.meta.dirname);
const run = (file: string, ...args: string[]) =>
  promisify(execFile)(file, args, { cwd: root, timeout: 60_000 });
const files = testFiles();

it('every test file belongs to a group of scripts/test-groups.mjs', () => {
  expect(files.filter((file) => groupOf(file) === undefined)).toEqual([]);
  expect(groupOf('test/new-folder/new.e2e-spec.ts')).toBeUndefined();
});

it('every test file belongs to exactly one project of vitest.config.ts', async () => {
  const list = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const listed: { file: string }[] = JSON.parse((await run(process.execPath, ...list)).stdout);
  expect(listed.map(({ file }) => relative(root, file)).toSorted()).toEqual(files.toSorted());
});

it('every pattern of a group selects a file', () => {
  const unused = Object.entries(GROUPS).flatMap(([name, group]) =>
    group.files.filter(
      (pattern) => !files.some((file) => matches(file, pattern) && groupOf(file) === name),
    ),
  );
  expect(unused).toEqual([]);
});

it('the groups install every external tool, and no other', () => {
  const tools = Object.values(GROUPS).flatMap((group) => group.tools ?? []);
  expect(new Set(tools)).toEqual(new Set(Object.keys(CI_TOOLS)));
});

it('.ci/run rejects an unknown group, and lists the groups that CONTRIBUTING.md describes', async () => {
  const { code, stderr } = await run('.ci/run', 'nonsense').catch((error) => error);
  expect(code).toBe(2);
  const offered = /The groups are: (.*)/.exec(stderr)?.[1]?.split(' ');
  const manual = await readFile(join(root, 'CONTRIBUTING.md'), 'utf8');
  const section = manual.split(/^#+ /m).find((text) => text.startsWith('Test groups')) ?? '';
  const described = [...section.matchAll(/^\| `([\w-]+)`/gm)].map(([, name]) => name);
  expect(offered?.toSorted()).toEqual(described.toSorted());
  expect(offered).toEqual(expect.arrayContaining(Object.keys(GROUPS)));
});
