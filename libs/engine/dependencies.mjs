/** Finds what a build of libdqlite needs: the tools, and the libraries that it links to and that the package bundles. */
import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { PrivateApt } from './support/apt.mjs';
import { hasProgram, run, runOrThrow } from './support/run.mjs';
import { cachedSqlite, SQLITE_SONAME } from './sqlite.mjs';

/** @typedef {{soname: string, file: string, license?: string}} Library */

/** `runtime` is an apt pattern, because newer releases call one package `libuv1t64`. */
const LIBRARIES = [
  { soname: 'libuv.so.1', header: 'uv.h', dev: 'libuv1-dev', runtime: '^libuv1(t64)?$' },
  { soname: 'liblz4.so.1', header: 'lz4frame.h', dev: 'liblz4-dev', runtime: 'liblz4-1' },
];

/** The programs that the build needs and that are not on the PATH. */
export async function missingTools() {
  const tools = ['cc', 'make', 'xz'];
  const found = await Promise.all(tools.map(hasProgram));
  return tools.filter((_, at) => !found[at]);
}

/** Finds all libraries, and builds SQLite unless it is cached. `folder` is that of {@link findSystemLibraries}. */
export async function findDependencies(folder) {
  return withSqlite(await findSystemLibraries(folder), await cachedSqlite());
}

/**
 * Finds libuv and liblz4. If their headers are not installed, unpacks the distribution's packages into `folder`.
 *
 * @param {string} folder
 */
export async function findSystemLibraries(folder) {
  const root = (await hasHeaders()) ? '/' : await unpackPackages(folder);
  const triplet = root === '/' ? '' : (await runOrThrow('cc', ['-print-multiarch'])).trim();
  const libraryFolder = join(root, 'usr/lib', triplet);
  const libraries = [];
  for (const { soname, dev } of LIBRARIES) {
    const file =
      root === '/'
        ? (await runOrThrow('cc', [`-print-file-name=${soname}`])).trim()
        : join(libraryFolder, soname);
    const license = join(root, 'usr/share/doc', dev, 'copyright');
    libraries.push({ soname, file: await realpath(file), ...(existsSync(license) && { license }) });
  }
  return { root, triplet, libraryFolder, libraries };
}

/**
 * @param {Awaited<ReturnType<typeof findSystemLibraries>>} system
 * @param {import('./sqlite.mjs').Sqlite} sqlite
 * @returns {{env: NodeJS.ProcessEnv, libraries: Library[]}} the environment for the compiler, and the files to bundle
 */
export function withSqlite({ root, triplet, libraryFolder, libraries }, sqlite) {
  const [file, license] = [SQLITE_SONAME, 'LICENSE.md'].map((name) => join(sqlite.folder, name));
  const searchPath = (variable, ...unpacked) =>
    [sqlite.folder, ...(root === '/' ? [] : unpacked), process.env[variable]]
      .filter(Boolean)
      .join(':');
  const env = {
    ...process.env,
    CPATH: searchPath('CPATH', join(root, 'usr/include'), join(root, 'usr/include', triplet)),
    LIBRARY_PATH: searchPath('LIBRARY_PATH', libraryFolder),
    // The compiler searches the system's folder for the platform before LIBRARY_PATH.
    LDFLAGS: `-L"$$PINNED_SQLITE" ${process.env['LDFLAGS'] ?? ''}`,
    PINNED_SQLITE: sqlite.folder,
  };
  return { env, libraries: [...libraries, { soname: SQLITE_SONAME, file, license }] };
}

async function hasHeaders() {
  const input = LIBRARIES.map(({ header }) => `#include <${header}>\n`).join('');
  return (await run('cc', ['-E', '-o', '/dev/null', '-'], { input })).code === 0;
}

async function unpackPackages(folder) {
  const root = join(folder, 'root');
  try {
    const apt = await PrivateApt.open(join(folder, 'apt'));
    await apt.unpack(
      LIBRARIES.flatMap(({ dev, runtime }) => [dev, runtime]),
      root,
    );
    return root;
  } catch (cause) {
    const names = LIBRARIES.map(({ dev }) => dev).join(' ');
    const advice = `Install the headers of libuv and liblz4 (on Debian: ${names})`;
    throw new Error(`${advice}. They could not be downloaded: ${cause.message}`, { cause });
  }
}
