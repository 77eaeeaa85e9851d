/**
 * Installs sqlite3, and builds it against the headers shipped beside Node, and against the system's SQLite where
 * its headers are: that takes seconds, and gives the embedded engine the very SQLite that libdqlite uses. Elsewhere it
 * is compiled with the SQLite in its package, which takes minutes.
 */
import { existsSync } from 'node:fs';
import { cp, realpath, rm, symlink } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { availableParallelism } from 'node:os';
import { installPackages, packagesAreInstalled } from './npm-packages.mjs';
import { run, tail } from './run.mjs';
import { hasProgram } from './system-packages.mjs';

/** Where Debian and most others have the library and its headers. */
const SYSTEM = '/usr';
/** Its own manifest and lockfile: in those of the root, every installation from a git URL would compile it. */
const MANIFESTS = 'scripts/setup/sqlite3-package';
/** Where in node_modules it is installed with what it needs; `node_modules/sqlite3` links there. */
const PREFIX = '.sqlite3';

/** Whether the sqlite3 of the lockfile is installed and can be loaded. */
export async function sqlite3Works(root) {
  if (!packagesAreInstalled(join(root, 'node_modules', PREFIX), join(root, MANIFESTS)))
    return false;
  const { code } = await run(process.execPath, ['-e', "require('sqlite3')"], { cwd: root });
  return code === 0;
}

/** Whether there is what node-gyp needs. */
export async function hasCompiler() {
  const found = await Promise.all(['c++', 'make', 'python3'].map(hasProgram));
  return found.every(Boolean);
}

/** Whether the system's SQLite can be linked to. */
export async function hasSqliteLibrary() {
  return existsSync(join(SYSTEM, 'include', 'sqlite3.h'));
}

/** The folder whose `include/node` has Node's headers, or undefined. */
export function nodeHeaders() {
  const candidates = [
    process.env['npm_config_nodedir'],
    dirname(dirname(process.execPath)),
    '/usr',
    '/usr/local',
  ];
  return candidates.find(
    (folder) => folder && existsSync(join(folder, 'include', 'node', 'node_api.h')),
  );
}

/**
 * Installs its source.
 *
 * @param {string} root
 * @throws {Error} with npm's last lines
 */
export async function fetchSqlite3(root) {
  const prefix = join(root, 'node_modules', PREFIX);
  const link = join(root, 'node_modules', 'sqlite3');
  if (!packagesAreInstalled(prefix, join(root, MANIFESTS))) {
    await cp(join(root, MANIFESTS), prefix, { recursive: true });
    await installPackages(prefix);
  }
  await rm(link, { recursive: true, force: true });
  await symlink(join(PREFIX, 'node_modules', 'sqlite3'), link);
}

/**
 * Compiles it. Its own install script would try to download a binary first.
 *
 * @param {string} root
 * @returns {Promise<string | undefined>} what stands in the way, undefined when it works now
 */
export async function buildSqlite3(root) {
  const headers = nodeHeaders();
  if (!headers) {
    return "Node's headers (include/node) are not installed beside it; set npm_config_nodedir to their folder";
  }
  const source = await realpath(join(root, 'node_modules', 'sqlite3'));
  const require = createRequire(join(source, 'package.json'));
  let gyp;
  try {
    gyp = join(dirname(require.resolve('node-gyp/package.json')), 'bin', 'node-gyp.js');
  } catch {
    return 'node-gyp is not installed';
  }
  const compile = (...options) =>
    run(
      process.execPath,
      [gyp, 'rebuild', `--nodedir=${headers}`, `--jobs=${availableParallelism()}`, ...options],
      { cwd: source },
    );
  if (await hasSqliteLibrary()) {
    const { code } = await compile(`--sqlite=${SYSTEM}`);
    // Another system may have the library elsewhere, or one that is too old.
    if (code === 0 && (await sqlite3Works(root))) return undefined;
  }
  const { code, output } = await compile();
  if (code !== 0) return `compiling it failed:\n${tail(output)}`;
  return (await sqlite3Works(root)) ? undefined : 'it was compiled but cannot be loaded';
}
