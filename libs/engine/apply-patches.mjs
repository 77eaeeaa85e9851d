/** Applies patches to an unpacked release of libdqlite or SQLite, and writes them as unified diffs. */
import { copyFile, cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run, tail } from './support/run.mjs';
import { SERIES } from './series.mjs';

const NOTICE = '/* Modified for @microcluster/dqlite: see patches/ beside this source. */\n';
const DIFF_TIMEOUT_MS = 60_000;

/**
 * @param {string} tree
 * @param {typeof SERIES} [patches]
 * @throws {Error} if one does not apply
 */
export async function applyPatches(tree, patches = SERIES) {
  await mkdir(join(tree, 'microcluster'), { recursive: true });
  for (const { name, files = [], edits = [] } of patches) {
    for (const file of files) {
      await copyFile(join(import.meta.dirname, 'c', file), join(tree, 'microcluster', file));
    }
    for (const edit of edits) await applyEdit(tree, name, edit);
  }
}

/** @type {(tree: string, name: string, edit: import('./series.mjs').Edit) => Promise<void>} */
async function applyEdit(tree, name, { file, find, replace, before, after, insert }) {
  const parts = (await readFile(join(tree, file), 'utf8')).split(find ?? before ?? after);
  if (parts.length !== 2) {
    throw new Error(
      `The patch ${name} does not apply to ${file} of this release. Set MICROCLUSTER_ENGINE_SOURCE ` +
        'and MICROCLUSTER_SQLITE_SOURCE to the tarballs of the pinned releases.',
    );
  }
  const patched = parts.join(replace ?? `${after ?? ''}${insert}${before ?? ''}`);
  await writeFile(join(tree, file), patched.endsWith(NOTICE) ? patched : patched + NOTICE);
}

/**
 * Writes one numbered file for each patch. `patch -p1` applies them in that order.
 *
 * @param {{tree: string, scratch: string, target: string}} folders `tree` is an unpatched release, and stays so
 */
export async function writeDiffs({ tree, scratch, target }) {
  for (const copy of ['a', 'b']) await cp(tree, join(scratch, copy), { recursive: true });
  await mkdir(target, { recursive: true });
  for (const [at, patch] of SERIES.entries()) {
    await applyPatches(join(scratch, 'b'), [patch]);
    const env = { ...process.env, LC_ALL: 'C', TZ: 'UTC' };
    const options = { cwd: scratch, env, timeoutMs: DIFF_TIMEOUT_MS };
    const { code, output } = await run('diff', ['-Nrup', 'a', 'b'], options);
    if (code !== 1) throw new Error(`diff failed for the patch ${patch.name}:\n${tail(output)}`);
    await applyPatches(join(scratch, 'a'), [patch]);
    const withoutTimes = output.replaceAll(/^((?:--- a|\+\+\+ b)\/\S+)\t.*$/gm, '$1');
    const file = `${String(at + 1).padStart(4, '0')}-${patch.name}.patch`;
    await writeFile(join(target, file), `Subject: ${describe(patch)}---\n${withoutTimes}`);
  }
}

/**
 * The patch's description, in the form of a commit message.
 *
 * @type {(patch: import('./series.mjs').Patch) => string}
 */
export function describe({ title, reason, tests, suitsUpstream }) {
  const facts = [
    ...tests.map((test) => `Test: ${test}`),
    `Suits upstream: ${suitsUpstream ? 'yes' : 'no'}`,
  ];
  return `${title}\n\n${reason.replaceAll(/(.{1,72})(?: |$)/g, '$1\n')}\n${facts.join('\n')}\n`;
}
