/** Turns the commits after the tag `release` into a series. */
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { applyDiff } from '../../libs/engine/apply-patches.mjs';
import { fieldsOf, formatPatch } from '../../libs/engine/series.mjs';

/** @typedef {import('./patch-tree.mjs').PatchTree} PatchTree */
/** @typedef {import('../../libs/engine/series.mjs').Patch} Patch */

const OWN_FOLDER = 'microcluster/';
const DIFF_TREE = ['-c', 'diff.suppressBlankEmpty=false', 'diff-tree', '-r', '--no-commit-id'];
/** A line of `git diff-tree`: the modes, the blobs, the status and the path. */
const CHANGE = /^:(\d+) (\d+) (\w+) (\w+) (\w)\t(.+)$/gm;

/**
 * Writes patches/ and c/. Writes nothing unless every repository can be saved.
 *
 * @type {(trees: readonly PatchTree[]) => void}
 */
export function saveSeries(trees) {
  const [before, after] = [new Map(), new Map()];
  for (const tree of trees) {
    assertSavable(tree);
    const series = tree.readSeries();
    addFiles(before, tree, series);
    addFiles(after, tree, readCommits(tree, series));
  }
  const stray = [...after.keys()].find((file) => !before.has(file) && existsSync(file));
  if (stray !== undefined) throw new Error(`${stray} belongs to no patch. Move it away.`);
  for (const [file, text] of after) {
    if (before.get(file) === text) continue;
    writeFileSync(`${file}.tmp`, text);
    renameSync(`${file}.tmp`, file);
  }
  for (const file of before.keys()) if (!after.has(file)) rmSync(file);
  for (const tree of trees) tree.markSaved();
}

/** @type {(tree: PatchTree) => void} */
function assertSavable(tree) {
  const { folder, pinned } = tree;
  if (tree.resolve('refs/tags/saved') === '') {
    throw new Error(`${folder} is not an export. Run "npm run engine:patches" first.`);
  }
  tree.assertClean();
  // An earlier commit lacks the later patches, so saving it would delete them.
  if (tree.git(['rev-parse', '--abbrev-ref', 'HEAD']).trim() === 'HEAD') {
    throw new Error(
      `${folder} is not on a branch. Switch to the branch that has the whole series.`,
    );
  }
  if (!tree.isCurrent()) throw tree.outdatedError();
  if (!tree.hasRelease(pinned)) {
    throw new Error(
      `${folder} lacks the pinned release ${pinned}. Run "npm run engine:patches". If the archive has only a later ` +
        'release, first set MICROCLUSTER_ENGINE_SOURCE and MICROCLUSTER_SQLITE_SOURCE to the pinned tarballs.',
    );
  }
  const missing = tree.git(['rev-list', 'HEAD..refs/tags/release']);
  if (missing !== '' || tree.git(['rev-list', '--merges', 'HEAD', '--']) !== '') {
    throw new Error(`${folder} is not a linear series on its release. Run "git rebase release".`);
  }
}

/** @type {(texts: Map<string, string>, tree: PatchTree, series: Patch[]) => void} */
function addFiles(texts, { engine, project }, series) {
  const add = (path, text) => {
    if (texts.has(join(engine, path))) throw new Error(`Two commits write ${path}. Rename one.`);
    texts.set(join(engine, path), text);
  };
  for (const patch of series) {
    add(`patches/${project}/${patch.name}.patch`, formatPatch(patch));
    for (const [file, text] of Object.entries(patch.files)) add(`c/${file}`, text);
  }
  add(`patches/${project}/series`, series.map(({ name }) => `${name}.patch\n`).join(''));
}

/** @type {(tree: PatchTree, series: Patch[]) => Patch[]} */
function readCommits(tree, series) {
  const commits = tree.git(['rev-list', '--reverse', 'refs/tags/release..HEAD']).match(/\w+/g);
  // c/ has the final text of each file, which belongs to the first commit that has it.
  const unclaimed = new Set(tree.git(['ls-files', OWN_FOLDER]).split('\n'));
  return (commits ?? []).flatMap((commit) => {
    const { author, message } = tree.readCommit(commit);
    const [subject, ...paragraphs] = message.trim().split('\n\n');
    const title = subject.replaceAll('\n', ' ');
    const name = fieldsOf(message, 'Patch')[0] ?? title.toLowerCase().match(/\w+/g)?.join('-');
    const text = paragraphs.join('\n\n').replaceAll(/^(?:Patch|File): .*\n?/gm, '');
    const patch = { name, author, title, body: `${text.trim()}\n`, files: {}, diffs: {} };
    const reject = (advice) => {
      throw new Error(`Cannot save the commit "${title}" of ${tree.folder}. ${advice}`);
    };

    for (const change of tree.git([...DIFF_TREE, commit]).matchAll(CHANGE)) {
      const [, oldMode, newMode, oldBlob, newBlob, status, path] = change;
      const isPlain = status === 'D' || newMode === (status === 'A' ? '100644' : oldMode);
      if (!isPlain || !/^(?!microcluster\/.*\/)[\w./+-]+$/.test(path)) {
        reject(`A patch cannot hold the mode or the name of ${path}.`);
      }
      if (!path.startsWith(OWN_FOLDER)) {
        const previous = series.find((it) => it.name === name)?.diffs[path];
        patch.diffs[path] =
          diffOf(tree, { commit, path, blobs: [oldBlob, newBlob] }, previous) ??
          reject(`A patch cannot hold ${path}, because it is binary or empty.`);
      } else if (unclaimed.delete(path)) {
        patch.files[path.slice(OWN_FOLDER.length)] = tree.git(['cat-file', 'blob', `HEAD:${path}`]);
      }
    }

    // A commit that only edits existing files of c/ needs no patch.
    const isEmpty = Object.keys({ ...patch.files, ...patch.diffs }).length === 0;
    if (isEmpty && fieldsOf(message, 'Patch').length === 0) return [];
    if (fieldsOf(message, 'Test').length === 0) {
      reject('Add a reason and a line "Test: FILE" to its message, or squash it into its patch.');
    }
    if (!/^\w[\w-]*$/.test(name ?? '')) reject('Name it with a line such as "Patch: my-change".');
    if (/^(?:---|diff -|Index: )/m.test(text)) reject('Indent the diff or "---" in its message.');
    return [patch];
  });
}

/**
 * Keeps the previous diff while it has the same result. A patch is then not rewritten because its lines have moved, or
 * because another version of Git chooses other hunks.
 *
 * @type {(tree: PatchTree, change: {commit: string, path: string, blobs: string[]}, previous?: string) => string | undefined}
 */
function diffOf(tree, { commit, path, blobs }, previous) {
  const [before, after] = blobs.map((blob) =>
    /^0+$/.test(blob) ? '' : tree.git(['cat-file', 'blob', blob]),
  );
  if (previous !== undefined && applyDiff(before, previous) === after) return previous;
  const output = tree.git([...DIFF_TREE, '--unified=3', '--indent-heuristic', commit, '--', path]);
  const [diff] = /^--- [^]*/m.exec(output) ?? [];
  return diff !== undefined && applyDiff(before, diff) === after ? diff : undefined;
}
