/**
 * Builds a clone that a package manager has made to install it from a git URL. Such a clone of npm has everything that
 * package-lock.json names; one of pnpm has only what a single workspace needs.
 *
 * npm runs it as `prepare` of the root; pnpm and Yarn as `prepack` of the workspace that they select.
 */
import { mkdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { build } from './build.mjs';
import { gitEngineFolderOf, installEngine } from './engine/cache.mjs';
import { installPackages, packagesAreInstalled } from './setup/npm-packages.mjs';
import { root } from './setup.mjs';

// npm also prepares after an installation in the repository itself, where this would undo `npm ci --omit=dev`.
const { npm_lifecycle_event: event, npm_config_local_prefix: project } = process.env;
if (event === 'prepare' && project === root) process.exit(0);

try {
  if (!packagesAreInstalled(root)) await installPackages(root);
  // That of pnpm is in a node_modules, which the installation has made anew.
  await mkdir(tmpdir(), { recursive: true });
  await build();
  if (event === 'prepare' || process.env['npm_package_name'] === '@microcluster/dqlite') {
    await addEngine();
  }
} catch (error) {
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}

/** Installs no system package. Where the engine cannot be built, the application uses the distribution's library. */
async function addEngine() {
  const folder = gitEngineFolderOf(root);
  try {
    await installEngine(root, { folder, log: console.error });
  } catch (error) {
    await rm(folder, { recursive: true, force: true });
    console.error(`${error.message}\nThe distribution's libdqlite is used instead.`);
  }
}
