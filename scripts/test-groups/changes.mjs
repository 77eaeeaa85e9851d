/** Decides which tests a change needs. */
import { execFileSync } from 'node:child_process';
import { SERIES, SQLITE_SERIES } from '../../libs/engine/series.mjs';
import { groupOf, matches, TEST_FILE, testFiles } from '../test-groups.mjs';
import { DEFAULT_GROUPS, GROUPS, SHARED } from './groups.mjs';

/**
 * The paths that differ between the working tree and the commit at which it branched from `revision`. A renamed file
 * counts with both paths.
 *
 * @type {(revision: string, cwd: string) => string[]}
 */
export function changedPaths(revision, cwd) {
  const git = (...args) =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe', timeout: 60_000 });
  let base;
  try {
    base = git('merge-base', '--end-of-options', revision, 'HEAD').trim();
  } catch (cause) {
    throw new Error(
      `"${revision}" is no commit that shares a history with HEAD. Try: --since origin/main`,
      { cause },
    );
  }
  const tracked = git('diff', '-z', '--name-only', '--no-renames', base);
  const untracked = git('ls-files', '-z', '--others', '--exclude-standard');
  return `${tracked}${untracked}`.split('\0').filter(Boolean);
}

/** The test files that the engine's patches name. */
export function patchTests() {
  const named = [...SERIES, ...SQLITE_SERIES].flatMap(({ tests }) => tests);
  return testFiles().filter((file) => named.includes(file));
}

/**
 * @param {readonly string[]} paths
 * @returns {{files: string[], groups: string[]}} the test files to run first, and the affected groups that do not run by
 *   default, shortest first
 */
export function testsFor(paths) {
  const all = testFiles();
  // A changed test affects no group, and a design note only the tests of every Markdown file.
  const sources = paths
    .filter((path) => !all.includes(path))
    .map((path) => path.replace(/.*\/(?=DESIGN\.md$)/, ''));
  const code = sources.filter((path) => !path.endsWith('.md'));
  const ofPatches = code.some((path) => path.startsWith('libs/engine/')) ? patchTests() : [];
  const hasChanged = (changed, patterns) =>
    changed.some((path) => patterns.some((it) => matches(path, it)));
  const isAffected = (name) =>
    hasChanged(code, SHARED) ||
    hasChanged(sources, GROUPS[name].covers) ||
    code.some((path) => !TEST_FILE.test(path) && groupOf(path) === name);
  return {
    files: all.filter((file) => paths.includes(file) || ofPatches.includes(file)),
    groups: Object.keys(GROUPS)
      .filter((name) => !DEFAULT_GROUPS.includes(name) && isAffected(name))
      .toSorted((one, other) => GROUPS[one].minutes - GROUPS[other].minutes),
  };
}
