/**
 * Builds the pinned engine again and installs it in this clone: `npm run engine`.
 *
 * The other scripts build it when it is missing. Run this one to bundle the distribution's current libuv and liblz4
 * after a security update.
 */
import { engineFolderOf, installEngine } from '../libs/engine/cache.mjs';
import { optionsOf, runScript } from './options.mjs';
import { root } from './setup.mjs';

await runScript(async () => {
  optionsOf(import.meta.filename, {});
  await installEngine(root, { rebuild: true });
  console.log(`The engine is in ${engineFolderOf(root)}`);
});
