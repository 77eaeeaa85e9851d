/**
 * Installs and compiles sqlite3 against the headers that ship with Node.
 *
 * If the system's SQLite headers are installed, sqlite3 links to that library, and the build takes seconds. Otherwise
 * sqlite3 compiles its bundled SQLite, which takes minutes.
 */
import { existsSync } from 'node:fs';
import { cp, rm, symlink } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { availableParallelism } from 'node:os';
import { installPackages, packagesAreInstalled } from './npm-packages.mjs';
import { createScratch } from '../../libs/engine/support/cache.mjs';
import { hasProgram, run, tail } from '../../libs/engine/support/run.mjs';

/** The prefix of the library and its headers on Debian and most other distributions. */
const SYSTEM = '/usr';
/**
 * sqlite3 has a separate manifest and lockfile. If the root listed it, every installation from a git URL would compile
 * it.
 */
const MANIFESTS = 'scripts/setup/sqlite3-package';
/** The folder in node_modules that holds sqlite3 and its dependencies. `node_modules/sqlite3` links into it. */
const PREFIX = '.sqlite3';
const BINARY = 'build/Release/node_sqlite3.node';

/** Whether the sqlite3 of the lockfile is installed and can be loaded. */
export async function sqlite3Works(root) {
  if (!packagesAreInstalled(join(root, 'node_modules', PREFIX), join(root, MANIFESTS)))
    return false;
  const { code } = await run(process.execPath, ['-e', "require('sqlite3')"], { cwd: root });
  return code === 0;
}

/** Whether the tools that node-gyp needs are installed. */
export async function hasCompiler() {
  const found = await Promise.all(['c++', 'make', 'python3'].map(hasProgram));
  return found.every(Boolean);
}

/** Whether the system's SQLite can be linked to. */
export async function hasSqliteLibrary() {
  return existsSync(join(SYSTEM, 'include', 'sqlite3.h'));
}

/** The prefix whose `include/node` contains Node's headers, or undefined. */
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
 * Installs the source of sqlite3.
 *
 * @param {string} root
 * @throws {Error} with the last lines of npm's output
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
 * Compiles sqlite3 directly, because its install script would first try to download a binary.
 *
 * @param {string} root
 * @returns {Promise<string | undefined>} the reason for a failure, or undefined on success
 */
export async function buildSqlite3(root) {
  const headers = nodeHeaders();
  if (!headers) {
    return "Node's headers (include/node) were not found; set npm_config_nodedir to the folder that contains them";
  }
  // gyp splits a path at a space, and those of the clone and of Node can have one.
  const scratch = await createScratch(join(root, 'node_modules'));
  try {
    await cp(join(root, 'node_modules', PREFIX), scratch, { recursive: true });
    await symlink(headers, join(scratch, 'node'));
    return await compileCopy(root, join(scratch, 'node_modules', 'sqlite3'), join(scratch, 'node'));
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/**
 * Compiles the copy in `source`, and installs its binary in the clone.
 *
 * @type {(root: string, source: string, headers: string) => Promise<string | undefined>}
 */
async function compileCopy(root, source, headers) {
  const require = createRequire(join(source, 'package.json'));
  let gyp;
  try {
    gyp = join(dirname(require.resolve('node-gyp/package.json')), 'bin', 'node-gyp.js');
  } catch {
    return 'node-gyp is not installed';
  }
  const compile = async (...options) => {
    const args = [gyp, 'rebuild', `--nodedir=${headers}`, `--jobs=${availableParallelism()}`];
    const result = await run(process.execPath, [...args, ...options], { cwd: source });
    if (result.code === 0)
      await cp(join(source, BINARY), join(root, 'node_modules', 'sqlite3', BINARY));
    return result;
  };
  if (await hasSqliteLibrary()) {
    const { code } = await compile(`--sqlite=${SYSTEM}`);
    // On other systems the library may be elsewhere, or too old.
    if (code === 0 && (await sqlite3Works(root))) return undefined;
  }
  const { code, output } = await compile();
  if (code !== 0) return `compiling it failed:\n${tail(output)}`;
  return (await sqlite3Works(root)) ? undefined : 'it was compiled but cannot be loaded';
}
