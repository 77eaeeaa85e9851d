/** Keeps folders that are slow to download or build, once for each user. */
import { constants, existsSync } from 'node:fs';
import { access, mkdir, mkdtemp, readdir, rename, rm, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { withLock } from './lock.mjs';

const PARTIAL = 'partial-';
/** A partial folder of this age belongs to a process that was killed. */
const ABANDONED_MS = 60 * 60_000;

/** Returns the user's cache, which all clones share, or the clone's own cache if the user's is not writable. */
export async function cacheFolder(root) {
  try {
    const shared = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'microcluster');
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

/**
 * Returns the path of the entry `name`, and calls `fill` first if the entry is missing.
 *
 * An entry appears by a rename, so it is complete or absent. The lock only avoids duplicate work: processes in
 * different network namespaces, such as containers, do not share it.
 *
 * @param {string} cache see {@link cacheFolder}
 * @param {string} name
 * @param {(folders: {target: string, scratch: string}) => Promise<void>} fill
 *   receives two empty folders; `target` becomes the entry
 * @param {{refresh?: boolean, log?: (text: string) => void}} [options] `refresh` replaces an existing entry
 * @returns {Promise<string>}
 */
export async function cacheEntry(cache, name, fill, { refresh = false, log = console.log } = {}) {
  const entry = join(cache, name);
  const create = async () => {
    if (existsSync(entry) && !refresh) return;
    await removeAbandoned(cache);
    const partial = await mkdtemp(join(cache, PARTIAL));
    try {
      const [target, scratch] = [join(partial, 'target'), join(partial, 'scratch')];
      await Promise.all([mkdir(target), mkdir(scratch)]);
      await fill({ target, scratch });
      if (refresh && existsSync(entry)) await rename(entry, join(partial, 'replaced'));
      await rename(target, entry).catch((error) => {
        if (!existsSync(entry)) throw error;
      });
    } finally {
      await rm(partial, { recursive: true, force: true });
    }
  };
  await withLock(entry, create, log);
  return entry;
}

async function removeAbandoned(cache) {
  for (const name of (await readdir(cache)).filter((name) => name.startsWith(PARTIAL))) {
    const found = await stat(join(cache, name)).catch(() => undefined);
    if (found !== undefined && Date.now() - found.mtimeMs > ABANDONED_MS) {
      await rm(join(cache, name), { recursive: true, force: true });
    }
  }
}
