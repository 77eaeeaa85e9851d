/** Builds the engine package once for each user and recipe, and copies it to where it is needed. */
import { createHash } from 'node:crypto';
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cacheEntry, cacheFolder } from './support/cache.mjs';
import { withLock } from './support/lock.mjs';
import { buildEnginePackage, ENGINE_PACKAGE, RECIPE_FOLDER } from './recipe.mjs';

/** Written last: it names the recipe of a complete copy. */
const STAMP = '.recipe';

/** The files that determine the package. Tests and design notes do not. */
const RECIPE_FILE = /^(?:c\/|package\/|patches\/[^/]+\/|[^/]+\.mjs$)/;

/** Where the programs of a clone find the engine. */
export function engineFolderOf(root) {
  return join(root, 'node_modules', ENGINE_PACKAGE);
}

/** Where an installation from a git URL has the engine, because it cannot add a package. */
export function gitEngineFolderOf(root) {
  return join(root, 'libs', 'dqlite', 'dist', 'pinned-engine');
}

/** Whether `folder` holds the engine that the recipe in `root` builds. */
export async function isEngineInstalled(root, folder = engineFolderOf(root)) {
  const stamp = await readFile(join(folder, STAMP), 'utf8').catch(() => '');
  return stamp === (await recipeKey(root));
}

/**
 * Returns the folder of the engine package in the cache, and builds the package first if it is missing.
 *
 * @param {string} root the repository
 * @param {{rebuild?: boolean, log?: (text: string) => void}} [options]
 * @throws {Error} that says what is missing
 */
export async function cachedEngine(root, { rebuild = false, log = console.log } = {}) {
  const version = await versionOf(root);
  const name = `engine-${await recipeKey(root)}`;
  const build = (folders) => buildEnginePackage({ ...folders, version, rebuild, log });
  try {
    return await cacheEntry(await cacheFolder(root), name, build, { refresh: rebuild, log });
  } catch (cause) {
    throw new Error(`The pinned engine could not be built. ${cause.message}`, { cause });
  }
}

/**
 * Copies the engine package into `folder`, and builds it first unless it is cached.
 *
 * @param {string} root the repository
 * @param {{folder?: string, rebuild?: boolean, log?: (text: string) => void}} [options]
 * @throws {Error} that says what is missing
 */
export async function installEngine(
  root,
  { folder = engineFolderOf(root), rebuild = false, log = console.log } = {},
) {
  const cached = await cachedEngine(root, { rebuild, log });
  const copy = async () => {
    await rm(join(folder, STAMP), { force: true });
    await rm(folder, { recursive: true, force: true });
    await cp(cached, folder, { recursive: true });
    await writeFile(join(folder, STAMP), await recipeKey(root));
  };
  await withLock(folder, copy, log);
}

/** Changes with the recipe, the version of our packages, the platform and the distribution. */
async function recipeKey(root) {
  const hash = createHash('sha256').update(`${ENGINE_PACKAGE}@${await versionOf(root)}`);
  const names = (await readdir(RECIPE_FOLDER, { recursive: true })).filter((name) =>
    RECIPE_FILE.test(name),
  );
  for (const name of names.sort()) hash.update(await readFile(join(RECIPE_FOLDER, name)));
  hash.update(await readFile('/etc/os-release').catch(() => ''));
  return hash.digest('hex').slice(0, 16);
}

async function versionOf(root) {
  return JSON.parse(await readFile(join(root, 'package.json'), 'utf8')).version;
}
