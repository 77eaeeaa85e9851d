/**
 * Builds the clone that a package manager creates to install from a git URL. npm's clone has every package of
 * package-lock.json; pnpm's has only the dependencies of one workspace.
 *
 * npm runs this as the root's `prepare` script. pnpm and Yarn run it as `prepack` of the selected workspace.
 */
import { mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { build } from './build.mjs';
import { gitEngineFolderOf, installEngine } from '../libs/engine/cache.mjs';
import { installPackages, packagesAreInstalled } from './setup/npm-packages.mjs';
import { runScript } from './options.mjs';
import { isMacOs, root } from './setup.mjs';

// npm also runs `prepare` after an installation in the repository itself, where a build would undo `npm ci --omit=dev`.
const { npm_lifecycle_event: event, npm_config_local_prefix: project } = process.env;
if (event === 'prepare' && project === root) process.exit(0);

await runScript(async () => {
  if (!packagesAreInstalled(root)) await installPackages(root);
  // pnpm's temporary folder is inside node_modules, which the installation has just recreated.
  await mkdir(tmpdir(), { recursive: true });
  await build();
  const isDatabasePackage = process.env['npm_package_name'] === '@microcluster/dqlite';
  if (!isMacOs && (event === 'prepare' || isDatabasePackage)) {
    // Unlike the setup, this installs no system package.
    await installEngine(root, { folder: gitEngineFolderOf(root), log: console.error });
  }
});
