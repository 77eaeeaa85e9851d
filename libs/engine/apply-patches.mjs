/**
 * Applies patches to an unpacked release of libdqlite or SQLite. It runs neither `patch` nor `git`, because a machine
 * with a compiler may lack both, and the setup cannot install them without root.
 */
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

/** @typedef {import('./series.mjs').Patch} Patch */

/** The license requires it. It is in no patch, so that any patch can be moved or dropped. */
const NOTICE = '/* Modified for @microcluster/dqlite: see patches/ beside this source. */\n';
const HUNK = /^@@ -(\d+)(?:,(\d+))? \+\d+(?:,(\d+))? @@.*\n((?:[ +\\-][^\n]*\n)*)/gm;

/**
 * Applies a series, and marks the C files that it has modified.
 *
 * @type {(tree: string, patches: readonly Patch[]) => Promise<void>}
 */
export async function applyPatches(tree, patches) {
  for (const patch of patches) await applyPatch(tree, patch);
  for (const path of new Set(patches.flatMap(({ diffs }) => Object.keys(diffs)))) {
    const file = join(tree, path);
    if (/\.[ch]$/.test(file) && existsSync(file)) await appendFile(file, NOTICE);
  }
}

/** @type {(tree: string, patch: Patch) => Promise<void>} */
export async function applyPatch(tree, { name, files, diffs }) {
  const write = async (file, text) => {
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, text);
  };
  for (const [file, text] of Object.entries(files)) {
    await write(join(tree, 'microcluster', file), text);
  }
  for (const [path, diff] of Object.entries(diffs)) {
    const file = join(tree, path);
    const patched = applyDiff(existsSync(file) ? await readFile(file, 'utf8') : '', diff);
    if (patched === undefined) {
      throw new Error(
        `The patch ${name} does not apply to ${path} of this release. Set MICROCLUSTER_ENGINE_SOURCE ` +
          'and MICROCLUSTER_SQLITE_SOURCE to the tarballs of the pinned releases.',
      );
    }
    await (patched === '' ? rm(file) : write(file, patched));
  }
}

/**
 * Applies the unified diff of one file, without fuzz. A hunk that is not at its line must match exactly one other place.
 *
 * @param {string} text empty if the file does not exist
 * @param {string} diff
 * @returns {string | undefined} `undefined` if the diff is malformed or does not apply
 */
export function applyDiff(text, diff) {
  const lines = linesOf(text);
  const hunks = [...diff.matchAll(HUNK)];
  if (hunks.length !== diff.match(/^@@/gm)?.length) return undefined;
  let [result, end, offset] = ['', 0, 0];
  for (const [, line, oldCount = 1, newCount = 1, body] of hunks) {
    const [before, after] = [sideOf(body, '-'), sideOf(body, '+')];
    if (before.length !== Number(oldCount) || after.length !== Number(newCount)) return undefined;
    // A hunk without context creates a file.
    if (before.length === 0 && text !== '') return undefined;
    const matches = (at) => at >= end && before.every((it, index) => lines[at + index] === it);
    const stated = Math.max(Number(line) - 1, 0);
    const places = matches(stated + offset) ? [stated + offset] : [...lines.keys()].filter(matches);
    if (places.length !== 1) return undefined;
    result += lines.slice(end, places[0]).join('') + after.join('');
    [end, offset] = [places[0] + before.length, places[0] - stated];
  }
  return result + lines.slice(end).join('');
}

/** @type {(text: string) => string[]} */
const linesOf = (text) => text.match(/[^\n]*\n|[^\n]+/g) ?? [];

/**
 * The old or the new lines of a hunk. A line that begins with a backslash removes the preceding newline.
 *
 * @type {(hunk: string, sign: '-' | '+') => string[]}
 */
function sideOf(hunk, sign) {
  return linesOf(hunk).flatMap((line, at, all) =>
    line[0] === ' ' || line[0] === sign
      ? [line.slice(1, all[at + 1]?.[0] === '\\' ? -1 : undefined)]
      : [],
  );
}
