/** Turns a folder with an unpatched release into a Git repository that has one commit for each patch. */
import { applyPatches, describe } from '../../libs/engine/apply-patches.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

/** With a fixed author and date, and without the user's hooks and signing, the same series yields the same commits. */
const SETTINGS = {
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_CONFIG_NOSYSTEM: '1',
  ...Object.fromEntries(
    ['AUTHOR', 'COMMITTER'].flatMap((role) => [
      [`GIT_${role}_NAME`, 'Microcluster for Nest'],
      [`GIT_${role}_EMAIL`, ''],
      [`GIT_${role}_DATE`, '@0 +0000'],
    ]),
  ),
};

/**
 * @param {string} tree
 * @param {string} release the message of the first commit, which gets the tag `release`
 * @param {typeof import('../../libs/engine/series.mjs').SERIES} patches
 */
export async function writeHistory(tree, release, patches) {
  // A variable such as GIT_DIR would send the commits to the caller's repository.
  const env = { PATH: process.env['PATH'], ...SETTINGS };
  const git = (...args) => runOrThrow('git', args, { cwd: tree, env });
  const commit = async (message) => {
    // Upstream ignores every file named Makefile.
    await git('add', '--all', '--force');
    await git('commit', '--quiet', '--message', message);
  };
  await git('init', '--quiet', '--initial-branch=main');
  await commit(release);
  await git('tag', 'release');
  for (const patch of patches) {
    await applyPatches(tree, [patch]);
    await commit(`${describe(patch)}Patch: libs/engine/patches/${patch.name}.mjs`);
  }
}
