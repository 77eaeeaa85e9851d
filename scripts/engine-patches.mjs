/**
 * Exports the engine's patches: `npm run engine:patches -- --out DIR`.
 *
 *   --out DIR   a new or empty folder; the default, build/patches, is replaced
 *
 * The folder gets libdqlite's patches as numbered diffs, and the Git repositories libdqlite/ and sqlite/. Each has the
 * release as its first commit, and then one commit for each patch.
 */
import './require-node.mjs';
import { cp, mkdir, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeDiffs } from '../libs/engine/apply-patches.mjs';
import { SERIES, SQLITE_SERIES } from '../libs/engine/series.mjs';
import { obtainSource, SQLITE, unpack } from '../libs/engine/source.mjs';
import { amalgamate } from '../libs/engine/sqlite.mjs';
import { createScratch } from '../libs/engine/support/cache.mjs';
import { writeHistory } from './engine-patches/history.mjs';
import { callersPath, optionsOf, runScript } from './options.mjs';
import { root } from './setup.mjs';

async function exportLibdqlite(scratch, target) {
  const source = await obtainSource(scratch);
  const tree = join(target, 'libdqlite');
  await unpack(source, tree);
  await writeDiffs({ tree, scratch, target });
  await writeHistory(tree, `libdqlite ${source.version}`, SERIES);
}

async function exportSqlite(scratch, target) {
  const source = await obtainSource(scratch, { release: SQLITE });
  const tree = join(target, 'sqlite');
  await amalgamate(source, join(scratch, 'sqlite'));
  await cp(join(scratch, 'sqlite', 'sqlite3.c'), join(tree, 'sqlite3.c'));
  await writeHistory(tree, `SQLite ${source.version}`, SQLITE_SERIES);
}

const { out } = optionsOf(import.meta.filename, { out: { type: 'string' } });
await runScript(async () => {
  const target = out === undefined ? join(root, 'build', 'patches') : callersPath(out);
  if (out === undefined) await rm(target, { recursive: true, force: true });
  await mkdir(target, { recursive: true });
  if ((await readdir(target)).length > 0)
    throw new Error(`${target} is not empty. Specify another folder`);
  const scratch = await createScratch(tmpdir());
  try {
    await exportLibdqlite(scratch, target);
    await exportSqlite(scratch, target);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
  console.log(
    `The diffs are in ${target}. The patched source is in its Git repositories libdqlite and sqlite.`,
  );
});
