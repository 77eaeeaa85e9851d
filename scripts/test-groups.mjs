/** Finds the test files, and the group of each. */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { GROUPS } from './test-groups/groups.mjs';

const root = dirname(import.meta.dirname);
export const TEST_FILE = /[.-](?:spec|test)\.[cm]?[jt]sx?$/;
const GENERATED = /^(?:\..*|node_modules|dist|build|coverage)$/;
/** Other tests install these projects, and run their tests there. */
const STANDALONE_PROJECTS = ['examples', 'libs/create/template'];

/** @type {(file: string, pattern: string | RegExp) => boolean} */
export const matches = (file, pattern) =>
  typeof pattern === 'string' ? file.startsWith(pattern) : pattern.test(file);

/** @type {(file: string) => string | undefined} */
export const groupOf = (file) =>
  Object.keys(GROUPS).find((name) => GROUPS[name].files.some((pattern) => matches(file, pattern)));

/**
 * Every file that is named like a test, relative to the repository.
 *
 * @returns {string[]}
 */
export function testFiles(folder = '') {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return TEST_FILE.test(path) ? [path] : [];
    return GENERATED.test(entry.name) || STANDALONE_PROJECTS.includes(path) ? [] : testFiles(path);
  });
}

/**
 * @param {readonly string[]} names
 * @returns {string[]} the absolute paths of the test files of these groups
 * @throws {Error} if a group does not exist
 */
export function filesOf(names) {
  const known = Object.keys(GROUPS).filter((name) => GROUPS[name].files.length > 0);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new Error(`Unknown group "${unknown}". The groups are: ${known.join(', ')}`);
  }
  return testFiles()
    .filter((file) => names.includes(groupOf(file)))
    .map((file) => join(root, file));
}
