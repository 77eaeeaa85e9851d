/**
 * Exports the engine's patches as commits, or saves those commits as patches: `npm run engine:patches -- --save`.
 *
 *   --out DIR   the folder of the Git repositories libdqlite/ and sqlite/ (default: .patch-trees)
 *   --save      writes their commits to patches/ and c/ in libs/engine
 *
 * Each repository has the tag `release`, followed by one commit for each patch.
 */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { LIBDQLITE, obtainSource, SQLITE, unpack } from '../libs/engine/source.mjs';
import { amalgamate } from '../libs/engine/sqlite.mjs';
import { exportSeries } from './engine-patches/export.mjs';
import { PatchTree } from './engine-patches/patch-tree.mjs';
import { saveSeries } from './engine-patches/save.mjs';
import { callersPath, optionsOf, runScript } from './options.mjs';
import { root } from './setup.mjs';

/** @type {import('./engine-patches/export.mjs').Unpack} */
async function unpackLibdqlite(scratch, target) {
  const source = await obtainSource(scratch);
  await unpack(source, target);
  return source.version;
}

/** @type {import('./engine-patches/export.mjs').Unpack} */
async function unpackSqlite(scratch, target) {
  const source = await obtainSource(scratch, { release: SQLITE });
  await amalgamate(source, join(scratch, 'sqlite'));
  await cp(join(scratch, 'sqlite', 'sqlite3.c'), join(target, 'sqlite3.c'));
  return source.version;
}

const { out, save } = optionsOf(import.meta.filename, {
  out: { type: 'string' },
  save: { type: 'boolean' },
});
await runScript(async () => {
  // Not in build/, because `npm run clean` would delete the unsaved commits.
  const parent = out === undefined ? join(root, '.patch-trees') : callersPath(out);
  const engine = join(root, 'libs', 'engine');
  const libdqlite = new PatchTree(parent, 'libdqlite', LIBDQLITE.version, engine);
  const sqlite = new PatchTree(parent, 'sqlite', SQLITE.version, engine);
  if (save) {
    saveSeries([libdqlite, sqlite]);
    console.log('Saved the patches. Review them with: git status libs/engine');
  } else {
    console.log(await exportSeries(libdqlite, unpackLibdqlite));
    console.log(await exportSeries(sqlite, unpackSqlite));
  }
});
