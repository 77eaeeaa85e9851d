/**
 * Writes the packages into a folder, from which applications install them: `npm run pack -- DIR`, and there
 * `npm install DIR/*.tgz`. Installs and builds what is missing before.
 *
 *   --no-engine   omit the package with the pinned engine; applications then need the distribution's libdqlite
 */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { build } from './build.mjs';
import { EngineBuildError, engineFolderOf, gitEngineFolderOf } from './engine/cache.mjs';
import { run, tail } from './setup/run.mjs';
import { root, setUp } from './setup.mjs';

/** What `npm pack` calls our packages, of any version and platform. */
const TARBALL = /^microcluster-(?:cli|dqlite|nest|testing|engine-[a-z]+-[a-z\d]+)-\d.*\.tgz$/;
const NO_ENGINE = '--no-engine';

try {
  const args = process.argv.slice(2);
  const hasEngine = !args.includes(NO_ENGINE);
  const [folder, ...others] = args.filter((argument) => argument !== NO_ENGINE);
  if (folder === undefined || folder.startsWith('-') || others.length > 0) {
    throw new Error(`Say into which folder the packages go: npm run pack -- DIR [${NO_ENGINE}]`);
  }
  // npm runs this in the repository, whatever folder it was called in.
  const target = resolve(process.env['INIT_CWD'] ?? '.', folder);
  await makeFolder(target);
  await setUp({ embedded: false, interop: false, pinned: hasEngine ? 'required' : 'skipped' });
  await build();
  await pack(target, hasEngine);
  console.log(`The packages are in ${target}. In an application: npm install ${target}/*.tgz`);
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
    throw new Error(`${target} cannot be the folder of the packages: ${reason}; name another one`, {
      cause: error,
    });
  }
}

async function pack(target, hasEngine) {
  // `*.tgz` would install those of another version beside the new ones.
  const old = (await readdir(target)).filter((name) => TARBALL.test(name));
  for (const name of old) await rm(join(target, name));
  // A package manager that prepared this clone has left it there, and @microcluster/dqlite is for every platform.
  await rm(gitEngineFolderOf(root), { recursive: true, force: true });
  await npmPack('--workspaces', target);
  if (hasEngine) await npmPack(engineFolderOf(root), target);
}

async function npmPack(what, target) {
  const args = ['pack', what, '--ignore-scripts', '--pack-destination', target];
  const { code, output } = await run('npm', args, { cwd: root });
  if (code !== 0) throw new Error(`npm pack failed:\n${tail(output)}`);
}
