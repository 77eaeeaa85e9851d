/** Builds the engine's SQLite. It has its own cache entry, so that a patch to libdqlite does not compile it again. */
import { createHash } from 'node:crypto';
import { copyFile, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cacheEntry, cacheFolder } from './support/cache.mjs';
import { runOrThrow } from './support/run.mjs';
import { applyPatches } from './apply-patches.mjs';
import { SQLITE_SERIES } from './series.mjs';
import { obtainSource, SQLITE, unpack } from './source.mjs';

/** @typedef {{folder: string}} Sqlite */

/** Under SQLite's usual name, the loader would reuse the system's library in a process that has already loaded it. */
export const SQLITE_SONAME = 'libsqlite3-pinned.so.0';

/** Release 0.1 bundled Debian 12's build. These are its options, so the SQL that worked there keeps working. */
const OPTIONS = [
  'ALLOW_ROWID_IN_VIEW',
  'ENABLE_COLUMN_METADATA',
  'ENABLE_DBSTAT_VTAB',
  'ENABLE_FTS3',
  'ENABLE_FTS3_PARENTHESIS',
  'ENABLE_FTS4',
  'ENABLE_FTS5',
  'ENABLE_MATH_FUNCTIONS',
  'ENABLE_RTREE',
  'ENABLE_STMTVTAB',
  'ENABLE_UPDATE_DELETE_LIMIT',
  'LIKE_DOESNT_MATCH_BLOBS',
  'MAX_SCHEMA_RETRY=25',
  'MAX_VARIABLE_NUMBER=250000',
  'OMIT_LOOKASIDE',
  'SECURE_DELETE',
  'SOUNDEX',
  'THREADSAFE=1',
  'USE_URI',
];
/**
 * Runs for each connection. Since 3.52, SQLite converts a float to text with 17 digits instead of 15. That would change
 * the results of existing programs, and a stored index on such an expression would no longer find its rows.
 */
const CONFIGURE_CONNECTION = `
#include "sqlite3.h"
int microcluster_configure(sqlite3 *db) { return sqlite3_db_config(db, SQLITE_DBCONFIG_FP_DIGITS, 15, (int *)0); }
`;
const COMPILE = [
  '-O2 -fPIC -pthread -fno-strict-aliasing -fstack-protector-strong -D_HAVE_SQLITE_CONFIG_H',
  ...OPTIONS.map((option) => `-DSQLITE_${option}`),
  '-DSQLITE_EXTRA_AUTOEXT=microcluster_configure connection.c',
  `-shared -Wl,-soname,${SQLITE_SONAME},-Bsymbolic,--no-undefined,-z,relro,-z,now sqlite3.c -lm -ldl`,
].flatMap((group) => group.split(' '));

/**
 * Returns a folder with the library, its header and its license. Builds it first unless it is cached.
 *
 * @param {{rebuild?: boolean, log?: (text: string) => void, meanwhile?: (sqlite: Sqlite) => Promise<unknown>}} [options]
 *   `meanwhile` runs during the compilation, if there is one. Its folder has only the header, and lasts until it
 *   settles. Its failure is ignored, so that the library is still cached.
 * @returns {Promise<Sqlite>}
 */
export async function cachedSqlite({ rebuild = false, log = console.log, meanwhile } = {}) {
  const key = createHash('sha256')
    .update(JSON.stringify(SQLITE_SERIES.map(({ files, diffs }) => [files, diffs])))
    .update([SQLITE.sha256, process.arch, CONFIGURE_CONNECTION, ...COMPILE].join(' '))
    .update(await readFile('/etc/os-release').catch(() => ''))
    .digest('hex');
  const cache = await cacheFolder(join(import.meta.dirname, '../..'));
  const fill = (folders) => build({ ...folders, log, meanwhile });
  const name = `sqlite-${SQLITE.version}-${key.slice(0, 16)}`;
  return { folder: await cacheEntry(cache, name, fill, { refresh: rebuild, log }) };
}

/**
 * Unpacks the source into `cwd`, and generates `sqlite3.c` there, to which the patches apply.
 *
 * @type {(source: import('./source.mjs').Source, cwd: string) => Promise<void>}
 */
export async function amalgamate(source, cwd) {
  await unpack(source, cwd);
  // The parser of the published amalgamation does not accept LIMIT in UPDATE and DELETE, so this generates another one.
  await runOrThrow('sh', ['./configure', '--disable-tcl', '--enable-update-limit'], { cwd });
  await runOrThrow('make', ['--silent', 'sqlite3.c'], { cwd });
}

async function build({ scratch, target, log, meanwhile }) {
  const source = await obtainSource(scratch, { release: SQLITE });
  log(`compiling SQLite ${source.version} from ${source.origin} (once, about a minute)`);
  const cwd = join(scratch, 'tree');
  await amalgamate(source, cwd);
  await applyPatches(cwd, SQLITE_SERIES);
  await writeFile(join(cwd, 'connection.c'), CONFIGURE_CONNECTION);
  for (const name of ['sqlite3.h', 'LICENSE.md'])
    await copyFile(join(cwd, name), join(target, name));
  const compiling = runOrThrow('cc', [...COMPILE, '-o', join(target, SQLITE_SONAME)], { cwd });
  await Promise.allSettled([compiling, meanwhile?.({ folder: target })]);
  await compiling;
  await symlink(SQLITE_SONAME, join(target, 'libsqlite3.so'));
}
