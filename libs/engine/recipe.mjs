/** Builds the engine package: our libdqlite, the libraries that it links to, their licenses, and its source. */
import { copyFile, cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runOrThrow } from './support/run.mjs';
import { findSystemLibraries, missingTools, withSqlite } from './dependencies.mjs';
import { applyPatches } from './apply-patches.mjs';
import { SERIES } from './series.mjs';
import { obtainSource, SQLITE, unpack } from './source.mjs';
import { cachedSqlite } from './sqlite.mjs';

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
  const name = `dqlite-${source.version}`;
  const tree = join(scratch, name);
  const make = ['--silent', `--jobs=${availableParallelism()}`, '-f', 'microcluster/Makefile'];
  const compileObjects = async (sqlite) => {
    const system = await findSystemLibraries(scratch);
    log(`compiling libdqlite ${source.version} from ${source.origin} (once)`);
    await prepareTree(source, tree);
    for (const folder of ['lib', 'licenses', 'source']) {
      await mkdir(join(target, folder), { recursive: true });
    }
    const archive = join(target, 'source', `${name}.tar.gz`);
    await runOrThrow('tar', ['-czf', archive, '-C', scratch, name]);
    const patches = join(RECIPE_FOLDER, 'patches', 'libdqlite');
    await cp(patches, join(target, 'source', 'patches'), { recursive: true });
    // SQLite is one file that takes longer than everything else, so these jobs must leave it a core.
    const { env } = withSqlite(system, sqlite);
    await runOrThrow('nice', ['-n', '5', 'make', ...make, 'objects'], { cwd: tree, env });
    return system;
  };
  let compiled;
  const compileOnce = (sqlite) => (compiled ??= compileObjects(sqlite));
  const sqlite = await cachedSqlite({ rebuild, log, meanwhile: compileOnce });
  const { env, libraries } = withSqlite(await compileOnce(sqlite), sqlite);
  await runOrThrow('make', make, { cwd: tree, env });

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
  const bundles = { libdqlite: source.version, sqlite: SQLITE.version };
  await writeFile(join(target, 'package.json'), manifest(version, bundles));
}

/**
 * Unpacks and patches the source. The tree can then be built without this repository.
 *
 * @param {import('./source.mjs').Source} source
 * @param {string} tree
 */
export async function prepareTree(source, tree) {
  await unpack(source, tree);
  await applyPatches(tree, SERIES);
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
