/** Installs npm packages that the lockfile does not list into the cache: other versions of Node, and baselines. */
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { cacheEntry, cacheFolder } from '../../libs/engine/support/cache.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

/** The release that the scripts and the tests install when they need their own copy of the supported Node. */
export const NODE_VERSION = '26.15.1';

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

/**
 * Installs the platform's package, because the package `node` only has an install script that fetches it.
 *
 * @param {string} version
 * @param {(text: string) => void} log
 * @returns {Promise<string>} the folder of the binary
 */
export async function cachedNode(version, log) {
  const name = `node-${process.platform}-${process.arch}`;
  return join(await cachedPackage(name, version, log), 'node_modules', name, 'bin');
}
