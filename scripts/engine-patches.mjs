/**
 * Writes the engine's patches as unified diffs: `npm run engine:patches -- --out DIR`. Builds the engine first, unless
 * it is cached.
 *
 *   --out DIR   a new or empty folder; the default, build/patches, is replaced
 */
import './require-node.mjs';
import { cp, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { cachedEngine } from '../libs/engine/cache.mjs';
import { callersPath, optionsOf, runScript } from './options.mjs';
import { root } from './setup.mjs';

const { out } = optionsOf(import.meta.filename, { out: { type: 'string' } });
await runScript(async () => {
  const target = out === undefined ? join(root, 'build', 'patches') : callersPath(out);
  if (out === undefined) await rm(target, { recursive: true, force: true });
  await mkdir(target, { recursive: true });
  if ((await readdir(target)).length > 0)
    throw new Error(`${target} is not empty. Specify another folder`);
  await cp(join(await cachedEngine(root), 'source', 'patches'), target, { recursive: true });
  console.log(`The patches are in ${target}. Apply them in order with: patch -p1 < FILE`);
});
