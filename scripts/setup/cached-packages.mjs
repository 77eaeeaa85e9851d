/** Installs npm packages that the lockfile does not list into the cache: an official build of Node, and baselines. */
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { cacheEntry, cacheFolder } from '../../libs/engine/support/cache.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

/**
 * @param {string} name
 * @param {string} version
 * @param {(text: string) => void} log
 * @returns {Promise<string>} the folder that contains `node_modules`
 * @throws {Error} with the last lines of npm's output
 */
export async function cachedPackage(name, version, log) {
  const fill = async ({ target }) => {
    log(`installing ${name}@${version} from the npm registry (once)`);
    await writeFile(join(target, 'package.json'), '{"private":true}');
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    await runOrThrow('npm', ['install', '--prefix', target, ...flags, `${name}@${version}`]);
  };
  const cache = await cacheFolder(resolve(import.meta.dirname, '../..'));
  return cacheEntry(cache, `${name}-${version}`, fill, { log });
}
