/** Turns a series into commits. It never deletes a repository, so branches, stashes and the reflog stay. */
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { applyPatch } from '../../libs/engine/apply-patches.mjs';
import { createScratch } from '../../libs/engine/support/cache.mjs';

/** @typedef {import('./patch-tree.mjs').PatchTree} PatchTree */
/** @typedef {(scratch: string, target: string) => Promise<string>} Unpack unpacks the release, and returns its version */

/**
 * Creates or updates the repository. If only the pinned release has changed, adds that release for a rebase.
 *
 * @type {(tree: PatchTree, unpack: Unpack) => Promise<string>} resolves to a message for the maintainer
 */
export async function exportSeries(tree, unpack) {
  const isNew = tree.resolve('refs/tags/saved') === '';
  const isCurrent = !isNew && tree.isCurrent();
  const unchanged = `${tree.folder} already has the current patches, and was not changed.`;
  if (isCurrent && tree.hasRelease(tree.pinned)) return unchanged;
  if (isNew) await initialize(tree);

  const scratch = await createScratch(tmpdir());
  try {
    const source = join(scratch, 'source');
    const version = await unpack(scratch, source);
    const release = `${tree.project} ${version}\n`;
    const commit = committer(tree, source, join(scratch, 'index'));
    if (isCurrent) {
      if (tree.hasRelease(version)) return unchanged;
      tree.git(['update-ref', 'refs/tags/release', commit(release, 'refs/tags/release')]);
      return `Added ${tree.project} ${version}. Run "git rebase release" in ${tree.folder}.`;
    }
    const base = commit(release);
    let head = base;
    for (const patch of tree.readSeries()) {
      await applyPatch(source, patch);
      head = commit(`${patch.title}\n\n${patch.body}Patch: ${patch.name}\n`, head, patch.author);
    }
    // Check last, because the maintainer may have kept working during the download.
    tree.assertClean();
    if (tree.resolve('HEAD') !== tree.resolve('refs/tags/saved')) throw tree.outdatedError();
    tree.git(isNew ? ['checkout', '-b', 'main', head] : ['reset', '--keep', head]);
    tree.git(['update-ref', 'refs/tags/release', base]);
    tree.markSaved();
    return `Exported the patches to ${tree.folder}.`;
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** @type {(tree: PatchTree) => Promise<void>} */
async function initialize(tree) {
  await mkdir(tree.folder, { recursive: true });
  if ((await readdir(tree.folder)).some((name) => name !== '.git')) {
    throw new Error(`${tree.folder} is not empty. Move it away, or specify another folder.`);
  }
  tree.git(['init']);
  // These override the maintainer's line endings. The driver names a function in each hunk header, and not a label.
  await mkdir(join(tree.folder, '.git', 'info'), { recursive: true });
  await writeFile(join(tree.folder, '.git', 'info', 'attributes'), '* -text\n*.[ch] diff=cpp\n');
}

/**
 * Returns a function that commits the folder `source`, without touching the maintainer's files or index. With a fixed
 * date, the same series yields the same commits.
 *
 * @type {(tree: PatchTree, source: string, index: string) => (message: string, parent?: string, author?: string) => string}
 */
function committer(tree, source, index) {
  const env = { GIT_WORK_TREE: source, GIT_INDEX_FILE: index };
  return (message, parent, author = 'Upstream <>') => {
    // Upstream ignores every file named Makefile.
    tree.git(['add', '--all', '--force'], { env });
    const input = [
      `tree ${tree.git(['write-tree'], { env }).trim()}`,
      ...(parent === undefined ? [] : [`parent ${tree.resolve(parent)}`]),
      ...['author', 'committer'].map((role) => `${role} ${author} 0 +0000`),
      `\n${message}`,
    ].join('\n');
    return tree.git(['hash-object', '-w', '-t', 'commit', '--stdin'], { input }).trim();
  };
}
