/**
 * Packs the packages into a folder: `npm run pack -- DIR`. An application then installs them with `npm install
 * DIR/*.tgz`. Runs the setup and the build first.
 *
 *   --no-engine   omit the package with the pinned engine; applications then need the distribution's libdqlite
 */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { build } from './build.mjs';
import { EngineBuildError, engineFolderOf, gitEngineFolderOf } from '../libs/engine/cache.mjs';
import { run, tail } from './setup/run.mjs';
import { root, setUp } from './setup.mjs';

/** Matches the file names that `npm pack` gives our packages, for any version and platform. */
const TARBALL =
  /^microcluster-(?:cli|console|create|dqlite|nest|services|testing|tools|engine-[a-z]+-[a-z\d]+)-\d.*\.tgz$/;
const NO_ENGINE = '--no-engine';

try {
  const args = process.argv.slice(2);
  const hasEngine = !args.includes(NO_ENGINE);
  const [folder, ...others] = args.filter((argument) => argument !== NO_ENGINE);
  if (folder === undefined || folder.startsWith('-') || others.length > 0) {
    throw new Error(`Specify the output folder: npm run pack -- DIR [${NO_ENGINE}]`);
  }
  // npm runs scripts in the repository, not in the folder in which it was called.
  const target = resolve(process.env['INIT_CWD'] ?? '.', folder);
  await makeFolder(target);
  await setUp({ embedded: false, interop: false, pinned: hasEngine ? 'required' : 'skipped' });
  await build();
  await pack(target, hasEngine);
  console.log(`The packages are in ${target}. In an application, run: npm install ${target}/*.tgz`);
} catch (error) {
  console.error(`Error: ${error.message}`);
  if (error instanceof EngineBuildError) {
    console.error(`To use the distribution's libdqlite instead, pass ${NO_ENGINE}.`);
  }
  process.exitCode = 1;
}

async function makeFolder(target) {
  try {
    await mkdir(target, { recursive: true });
  } catch (error) {
    const reason = ['EEXIST', 'ENOTDIR'].includes(error.code) ? 'it is a file' : error.message;
    throw new Error(
      `Cannot use ${target} as the output folder: ${reason}. Specify another folder`,
      {
        cause: error,
      },
    );
  }
}

async function pack(target, hasEngine) {
  // Remove old tarballs, or `*.tgz` would install two versions.
  const old = (await readdir(target)).filter((name) => TARBALL.test(name));
  for (const name of old) await rm(join(target, name));
  // `prepare.mjs` may have put the engine here, but @microcluster/dqlite must be platform-independent.
  await rm(gitEngineFolderOf(root), { recursive: true, force: true });
  await npmPack('--workspaces', target);
  if (hasEngine) await npmPack(engineFolderOf(root), target);
}

async function npmPack(what, target) {
  const args = ['pack', what, '--ignore-scripts', '--pack-destination', target];
  const { code, output } = await run('npm', args, { cwd: root });
  if (code !== 0) throw new Error(`npm pack failed:\n${tail(output)}`);
}
