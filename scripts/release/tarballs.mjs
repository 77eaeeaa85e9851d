/** Packs the packages of this clone into a folder. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { engineFolderOf, gitEngineFolderOf } from '../../libs/engine/cache.mjs';
import { build } from '../build.mjs';
import { root, setUp } from '../setup.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

/** Matches the file names that `npm pack` gives our packages, for any version and platform. */
const TARBALL =
  /^microcluster-(?:cli|console|create|dqlite|nest|services|testing|tools|engine-[a-z]+-[a-z\d]+)-\d.*\.tgz$/;
const COMPILED = /\.(?:js|js\.map|d\.ts)$/;
/** Vite writes this file, which has no source. */
const CONSOLE_FILES = 'libs/console/dist/built-files.js';

/** The paths of our tarballs in a folder. */
export async function tarballsIn(folder) {
  return (await readdir(folder)).filter((name) => TARBALL.test(name)).map((it) => join(folder, it));
}

/** Creates the folder, unless it exists. */
export async function makeOutputFolder(target) {
  try {
    await mkdir(target, { recursive: true });
  } catch (cause) {
    const reason = ['EEXIST', 'ENOTDIR'].includes(cause.code) ? 'it is a file' : cause.message;
    throw new Error(
      `Cannot use ${target} as the output folder: ${reason}. Specify another folder`,
      {
        cause,
      },
    );
  }
}

/** Old tarballs must go, or `*.tgz` would install two versions. */
export async function removeTarballs(folder, keptNames = []) {
  for (const file of await tarballsIn(folder))
    if (!keptNames.includes(basename(file))) await rm(file);
}

/**
 * Runs the setup and the build, and replaces our tarballs in `target`. Keeps this version's engines for other platforms.
 *
 * @param {string} target an existing folder
 * @param {{hasEngine: boolean}} options
 */
export async function packClone(target, { hasEngine }) {
  await setUp({ embedded: false, interop: false, pinned: hasEngine });
  await build();
  // `prepare.mjs` may have put the engine here, but @microcluster/dqlite must be platform-independent.
  await rm(gitEngineFolderOf(root), { recursive: true, force: true });
  await removeOutputsWithoutSource();
  const { version } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  const others = ['linux-arm64', 'linux-x64'].filter(
    (it) => it !== `${process.platform}-${process.arch}`,
  );
  await removeTarballs(
    target,
    others.map((it) => `microcluster-engine-${it}-${version}.tgz`),
  );
  await npmPack(['--workspaces'], target);
  if (hasEngine) await npmPack([engineFolderOf(root)], target);
}

/** @type {(packages: readonly string[], target: string) => Promise<void>} */
export async function npmPack(packages, target) {
  const args = ['pack', ...packages, '--ignore-scripts', '--pack-destination', target];
  await runOrThrow('npm', args, { cwd: root });
}

/** The compiler keeps the outputs of a source file that was deleted or renamed. */
async function removeOutputsWithoutSource() {
  for (const name of await readdir(join(root, 'libs'))) {
    const [dist, src] = ['dist', 'src'].map((folder) => join(root, 'libs', name, folder));
    if (!existsSync(dist)) continue;
    for (const file of await readdir(dist, { recursive: true })) {
      const isKept =
        !COMPILED.test(file) ||
        existsSync(join(src, file.replace(COMPILED, '.ts'))) ||
        join(dist, file) === join(root, CONSOLE_FILES);
      if (!isKept) await rm(join(dist, file), { force: true });
    }
  }
}
