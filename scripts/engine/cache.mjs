/** Builds the engine package once for each user and recipe, and copies it to where it is needed. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { withLock } from '../setup/lock.mjs';
import { buildEnginePackage, ENGINE_PACKAGE, RECIPE_FOLDER } from './recipe.mjs';

/** Written last: it names the recipe of a complete copy. */
const STAMP = '.recipe';

/** Where the programs of a clone find the engine. */
export function engineFolderOf(root) {
  return join(root, 'node_modules', ENGINE_PACKAGE);
}

/** Whether `folder` holds the engine that the recipe in `root` builds. */
export async function isEngineInstalled(root, folder = engineFolderOf(root)) {
  const stamp = await readFile(join(folder, STAMP), 'utf8').catch(() => '');
  return stamp === (await recipeKey(root));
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
  const key = await recipeKey(root);
  const cached = join(await cacheFolder(root), `engine-${key}`);
  const install = async () => {
    if (rebuild || !existsSync(cached)) await buildInto(cached, await versionOf(root), log);
    await rm(folder, { recursive: true, force: true });
    await cp(cached, folder, { recursive: true });
    await writeFile(join(folder, STAMP), key);
  };
  await withLock(cached, install, log);
}

/** `cached` appears by a rename, so an interrupted build leaves no incomplete package. */
async function buildInto(cached, version, log) {
  const target = `${cached}.partial`;
  await rm(target, { recursive: true, force: true });
  await mkdir(dirname(target), { recursive: true });
  const scratch = await mkdtemp(join(tmpdir(), 'microcluster-engine-'));
  try {
    await buildEnginePackage({ scratch, target, version, log });
    await rm(cached, { recursive: true, force: true });
    await rename(target, cached);
  } finally {
    await rm(scratch, { recursive: true, force: true });
    await rm(target, { recursive: true, force: true });
  }
}

/** The user's cache, which all clones share; the clone's own where the home directory is not writable. */
export async function cacheFolder(root) {
  const shared = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'microcluster');
  return mkdir(shared, { recursive: true }).then(
    () => shared,
    () => join(root, 'node_modules', '.cache', 'microcluster'),
  );
}

/** Changes with the recipe, the version of our packages, the platform and the distribution. */
async function recipeKey(root) {
  const hash = createHash('sha256').update(`${ENGINE_PACKAGE}@${await versionOf(root)}`);
  const names = (await readdir(RECIPE_FOLDER)).filter((name) => !name.endsWith('.spec.ts'));
  for (const name of names.sort()) hash.update(await readFile(join(RECIPE_FOLDER, name)));
  hash.update(await readFile('/etc/os-release').catch(() => ''));
  return hash.digest('hex').slice(0, 16);
}

async function versionOf(root) {
  return JSON.parse(await readFile(join(root, 'package.json'), 'utf8')).version;
}
