/** Keeps folders that are slow to download or build, once for each user. */
import { constants, existsSync } from 'node:fs';
import { access, mkdir, mkdtemp, readdir, realpath, rename, rm, stat } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { withLock } from './lock.mjs';

const PARTIAL = 'partial-';
/** A partial folder of this age belongs to a process that was killed. */
const ABANDONED_MS = 60 * 60_000;
/** Configure scripts, make and apt split or expand a path with other characters, such as a space. */
const PLAIN_PATH = /^[\p{L}\p{M}\p{N}_./@+-]+$/u;

/** Returns the user's cache, which all clones share, or the clone's own cache if the user has none that is writable. */
export async function cacheFolder(root) {
  try {
    const shared = join(usersCache(), 'microcluster');
    await mkdir(shared, { recursive: true });
    await access(shared, constants.W_OK);
    return shared;
  } catch {
    // Not in node_modules, which `npm ci` empties while the engine is built.
    const own = join(root, 'build', 'cache');
    await mkdir(own, { recursive: true });
    return own;
  }
}

/** Ignores a relative path, which an empty `HOME` also yields. The XDG specification requires that. */
function usersCache() {
  const configured = process.env['XDG_CACHE_HOME'] ?? '';
  const folder = isAbsolute(configured) ? configured : join(homedir(), '.cache');
  if (!isAbsolute(folder)) throw new Error('The user has no home directory');
  return folder;
}

/**
 * Returns the path of the entry `name`, and calls `fill` first if the entry is missing.
 *
 * An entry appears by a rename, so it is complete or absent. The lock only avoids duplicate work: processes in
 * different network namespaces, such as containers, do not share it.
 *
 * @param {string} cache see {@link cacheFolder}
 * @param {string} name
 * @param {(folders: {target: string, scratch: string}) => Promise<void>} fill
 *   receives two empty folders; `target` becomes the entry, and the path of `scratch` needs no quoting
 * @param {{refresh?: boolean, log?: (text: string) => void}} [options] `refresh` replaces an existing entry
 * @returns {Promise<string>}
 */
export async function cacheEntry(cache, name, fill, { refresh = false, log = console.log } = {}) {
  if (process.platform === 'darwin')
    throw new Error('This step needs Linux; use a development container');
  const entry = join(cache, name);
  const create = async () => {
    if (existsSync(entry) && !refresh) return;
    await removeAbandoned(cache);
    const partial = await mkdtemp(join(cache, PARTIAL));
    let scratch = partial;
    try {
      const target = join(partial, 'target');
      await mkdir(target);
      // Prefer the cache, because a temporary folder can be small, or forbid the execution of programs.
      scratch = await createScratch(partial);
      await fill({ target, scratch });
      if (refresh && existsSync(entry)) await rename(entry, join(partial, 'replaced'));
      await rename(target, entry).catch((error) => {
        if (!existsSync(entry)) throw error;
      });
    } finally {
      for (const folder of [scratch, partial]) await rm(folder, { recursive: true, force: true });
    }
  };
  await withLock(entry, create, log);
  return entry;
}

/**
 * Creates a folder whose path needs no quoting, in `preferred` if possible. The caller removes it.
 *
 * @type {(preferred: string) => Promise<string>}
 */
export async function createScratch(preferred) {
  for (const parent of [preferred, tmpdir()]) {
    const path = await realpath(parent).catch(() => '');
    if (PLAIN_PATH.test(path)) return mkdtemp(join(path, 'microcluster-build-'));
  }
  return mkdtemp('/tmp/microcluster-build-');
}

async function removeAbandoned(cache) {
  for (const name of (await readdir(cache)).filter((name) => name.startsWith(PARTIAL))) {
    const found = await stat(join(cache, name)).catch(() => undefined);
    if (found !== undefined && Date.now() - found.mtimeMs > ABANDONED_MS) {
      await rm(join(cache, name), { recursive: true, force: true });
    }
  }
}
