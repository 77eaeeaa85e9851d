/** Keeps each of {@link CI_TOOLS} in its own cache entry. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { cacheEntry, cacheFolder } from '../../libs/engine/support/cache.mjs';
import { CI_TOOLS } from './tools.mjs';

/**
 * Installs the tools that are missing. A failure does not stop the other installations.
 *
 * @param {string} root the repository
 * @param {readonly string[]} names keys of {@link CI_TOOLS}
 * @param {(text: string) => void} log
 * @returns {Promise<string[]>} a message for each failure
 */
export async function installTools(root, names, log) {
  const cache = await cacheFolder(root);
  // The cache removes a folder with this prefix if a killed process leaves it.
  const shared = await mkdtemp(join(cache, 'partial-'));
  const failures = [];
  for (const name of names) {
    const { version, install } = CI_TOOLS[name];
    try {
      const entry = join(cache, entryName(name));
      const fill = ({ target }) => install(name, { target, entry, shared });
      await cacheEntry(cache, entryName(name), fill, { log });
      log(`${name} ${version} is installed`);
    } catch (error) {
      failures.push(`Cannot install ${name} ${version}: ${error.message}`);
    }
  }
  await rm(shared, { recursive: true, force: true });
  return failures;
}

/**
 * @param {string} root the repository
 * @param {string} program
 * @returns {Promise<string | undefined>} its path, or undefined if its tool is not installed
 * @throws {Error} if no tool has this program
 */
export async function findProgram(root, program) {
  const name = Object.keys(CI_TOOLS).find((key) => CI_TOOLS[key].programs.includes(program));
  if (name === undefined) throw new Error(`Add "${program}" to scripts/ci-tools/tools.mjs`);
  const file = join(await cacheFolder(root), entryName(name), 'bin', program);
  return existsSync(file) ? file : undefined;
}

function entryName(name) {
  return `tool-${name}-${CI_TOOLS[name].version}-${process.arch}`;
}
