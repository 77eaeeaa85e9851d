/** Builds the engine package: our libdqlite, the libraries that it links to, their licenses, and its source. */
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runOrThrow } from '../../scripts/setup/run.mjs';
import { findDependencies, missingTools } from './dependencies.mjs';
import { applyPatches, writeDiffs } from './apply-patches.mjs';
import { LIBDQLITE, obtainSource, SQLITE, unpack } from './source.mjs';

export const RECIPE_FOLDER = dirname(fileURLToPath(import.meta.url));
export const ENGINE_PACKAGE = `@microcluster/engine-${process.platform}-${process.arch}`;

/**
 * @param {{scratch: string, target: string, version: string, rebuild: boolean, log: (text: string) => void}} options
 *   `scratch` is an empty folder; `target` receives the package; `version` is that of our other packages;
 *   `rebuild` ignores a cached SQLite
 */
export async function buildEnginePackage({ scratch, target, version, rebuild, log }) {
  const missing = await missingTools();
  if (missing.length > 0) {
    throw new Error(
      `Cannot find ${new Intl.ListFormat('en-GB').format(missing)}. Install a C compiler, make and xz ` +
        '(on Debian: sudo apt-get install gcc libc6-dev make xz-utils).',
    );
  }
  const source = await obtainSource(scratch);
  const { env, libraries, sqliteVersion } = await findDependencies(scratch, { rebuild, log });
  log(`compiling libdqlite ${source.version} from ${source.origin} (once)`);

  const name = `dqlite-${source.version}`;
  const tree = join(scratch, name);
  await prepareTree(source, tree, sqliteVersion);
  for (const folder of ['lib', 'licenses', 'source']) {
    await mkdir(join(target, folder), { recursive: true });
  }
  await runOrThrow('tar', ['-czf', join(target, 'source', `${name}.tar.gz`), '-C', scratch, name]);
  await writeSeries(source, scratch, join(target, 'source', 'patches'));
  const jobs = `--jobs=${availableParallelism()}`;
  await runOrThrow('make', ['--silent', jobs, '-f', 'microcluster/Makefile'], { cwd: tree, env });

  await copyFile(join(tree, 'libdqlite.so.0'), join(target, 'lib', 'libdqlite.so.0'));
  await copyFile(join(tree, 'LICENSE'), join(target, 'LICENSE'));
  for (const { soname, file, license } of libraries) {
    await copyFile(file, join(target, 'lib', soname));
    if (license)
      await copyFile(license, join(target, 'licenses', `${soname.split(/[.-]/)[0]}.txt`));
    else log(`The license of ${soname} was not found. Add it before you distribute the engine.`);
  }
  for (const file of ['COPYING', 'NOTICE', 'README.md']) {
    const text = await readFile(join(RECIPE_FOLDER, 'package', file), 'utf8');
    await writeFile(join(target, file), text.replaceAll('VERSION', source.version));
  }
  const bundles = { libdqlite: source.version, sqlite: sqliteVersion };
  await writeFile(join(target, 'package.json'), manifest(version, bundles));
}

/** @type {(bundles: {libdqlite: string, sqlite: string}) => boolean} */
export const arePinned = ({ libdqlite, sqlite }) =>
  libdqlite === LIBDQLITE.version && sqlite === SQLITE.version;

/**
 * Unpacks and patches the source. The tree can then be built without this repository.
 *
 * @param {import('./source.mjs').Source} source
 * @param {string} tree
 * @param {string} [sqlite] the version that the tree will be linked to
 */
export async function prepareTree(source, tree, sqlite = SQLITE.version) {
  await unpack(source, tree);
  await applyPatches(tree);
  if (!arePinned({ libdqlite: source.version, sqlite })) {
    const note = `/* Only libdqlite ${LIBDQLITE.version} with SQLite ${SQLITE.version} is tested. See identity.c. */\n`;
    await writeFile(join(tree, 'microcluster', 'untested.h'), note);
  }
}

/** Writes the patches into `target`, as unified diffs against `source`. */
async function writeSeries(source, scratch, target) {
  const tree = join(scratch, 'unpatched');
  await unpack(source, tree);
  await writeDiffs({ tree, scratch, target });
}

function manifest(version, bundles) {
  const fields = {
    name: ENGINE_PACKAGE,
    version,
    description: `libdqlite ${bundles.libdqlite} with SQLite ${bundles.sqlite} for @microcluster/dqlite, on ${process.platform}-${process.arch}.`,
    license: 'LGPL-3.0-only WITH LGPL-3.0-linking-exception',
    os: [process.platform],
    cpu: [process.arch],
    libc: [process.report.getReport().header.glibcVersionRuntime ? 'glibc' : 'musl'],
    files: ['COPYING', 'NOTICE', 'lib', 'licenses', 'source'],
    preferUnplugged: true,
    bundles,
  };
  return `${JSON.stringify(fields, undefined, 2)}\n`;
}
