/** Installs the npm packages that only the benchmark's baselines need into the cache. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../setup.mjs';
import { cacheEntry, cacheFolder } from '../../libs/engine/support/cache.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

const PG_BOSS_VERSION = '12.40.0';
/** Used if this process runs on a Node older than 22.12. */
const NODE_VERSION = '24';

/**
 * pg-boss needs a newer Node than we do.
 *
 * @param {(text: string) => void} log
 * @returns {Promise<{version: string, folder: string, node: string}>}
 *   `folder` contains `node_modules`; `node` is a binary that can run pg-boss
 * @throws {Error} with the last lines of npm's output
 */
export async function installPgBoss(log) {
  const folder = await install('pg-boss', PG_BOSS_VERSION, log);
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major > 22 || (major === 22 && minor >= 12)) {
    return { version: PG_BOSS_VERSION, folder, node: process.execPath };
  }
  const name = `node-${process.platform}-${process.arch}`;
  const node = join(await install(name, NODE_VERSION, log), 'node_modules', name, 'bin', 'node');
  return { version: PG_BOSS_VERSION, folder, node };
}

async function install(name, version, log) {
  const fill = async ({ target }) => {
    log(`installing ${name}@${version}`);
    await writeFile(join(target, 'package.json'), '{"private":true}');
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    await runOrThrow('npm', ['install', '--prefix', target, ...flags, `${name}@${version}`]);
  };
  return cacheEntry(await cacheFolder(root), `${name}-${version}`, fill, { log });
}
