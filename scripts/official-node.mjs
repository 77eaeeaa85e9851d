/**
 * Prints the folder of an official build of Node, which it installs into the cache once. The packaging tests need one,
 * because a bundle includes Node's license file, and the machine's Node may lack it.
 */
import { join } from 'node:path';
import { runScript } from './options.mjs';
import { cachedPackage } from './setup/cached-packages.mjs';

const VERSION = '26.15.1';

/** @returns {Promise<string>} the folder of the binary */
export async function officialNodeFolder() {
  // The package `node` only has an install script that fetches this one.
  const name = `node-${process.platform}-${process.arch}`;
  return join(await cachedPackage(name, VERSION, console.error), 'node_modules', name, 'bin');
}

if (import.meta.main) await runScript(async () => console.log(await officialNodeFolder()));
