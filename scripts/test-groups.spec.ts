/** Checks that the shards run every test file, and that the critical tests run by default. */
import { execFile } from 'node:child_process';
import { dirname, relative } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { CI_TOOLS } from './ci-tools/tools.mjs';
import { groupOf, matches, testFiles } from './test-groups.mjs';
import {
  DATABASE_SAFETY_TESTS,
  REQUIRED_BY_DEFAULT,
  REQUIRED_IN_QUICK,
} from './test-groups/critical-tests.mjs';
import { DEFAULT_GROUPS, GROUPS, SHARDS, UNIT_TEST } from './test-groups/groups.mjs';

const root = dirname(import.meta.dirname);
const run = (file: string, ...args: string[]) =>
  promisify(execFile)(file, args, { cwd: root, timeout: 60_000 });
const files = testFiles();
const unitTests = files.filter((file) => UNIT_TEST.test(file));

it('every test file belongs to a group of scripts/test-groups/groups.mjs', () => {
  expect(files.filter((file) => groupOf(file) === undefined)).toEqual([]);
  expect(groupOf('test/new-folder/new.e2e-spec.ts')).toBeUndefined();
});

it.each([
  ['npm test', ['quick'], REQUIRED_IN_QUICK, unitTests],
  ['.ci/run', DEFAULT_GROUPS, REQUIRED_BY_DEFAULT, unitTests],
  ['.ci/run', DEFAULT_GROUPS, DATABASE_SAFETY_TESTS, files],
])('%s runs the tests of access and data safety (list %#)', (_, groups, patterns, candidates) => {
  const critical = candidates.filter((file) => patterns.some((path) => matches(file, path)));

  expect(critical.filter((file) => !groups.includes(groupOf(file)))).toEqual([]);
  // A renamed file must not drop out of the list.
  expect(patterns.filter((path) => !critical.some((file) => matches(file, path)))).toEqual([]);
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

it('every path that a group covers exists', async () => {
  const tracked = (await run('git', 'ls-files')).stdout.split('\n');
  const patterns = Object.values(GROUPS).flatMap(({ covers }) => covers);
  expect(patterns.filter((pattern) => !tracked.some((path) => matches(path, pattern)))).toEqual([]);
});

it('every group is in exactly one shard, and no shard takes more than 50 minutes', () => {
  expect(Object.values(SHARDS).flat().toSorted()).toEqual(Object.keys(GROUPS).toSorted());
  for (const [name, groups] of Object.entries(SHARDS)) {
    const minutes = groups.reduce((sum, group) => sum + GROUPS[group].minutes, 0);
    expect(minutes, name).toBeLessThanOrEqual(50);
  }
});
