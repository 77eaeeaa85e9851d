/** Builds the engine package: our libdqlite, the libraries that it links to, their licenses, and its source. */
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runOrThrow } from '../../scripts/setup/run.mjs';
import { findDependencies, missingTools } from './dependencies.mjs';
import { applyPatches, writeDiffs } from './apply-patches.mjs';
import { obtainSource, PINNED_RELEASE } from './source.mjs';

export const RECIPE_FOLDER = dirname(fileURLToPath(import.meta.url));
export const ENGINE_PACKAGE = `@microcluster/engine-${process.platform}-${process.arch}`;

/**
 * @param {{scratch: string, target: string, version: string, log: (text: string) => void}} options
 *   `scratch` is an empty folder; `target` receives the package; `version` is that of our other packages
 */
export async function buildEnginePackage({ scratch, target, version, log }) {
  const missing = await missingTools();
  if (missing.length > 0) {
    throw new Error(
      `Cannot find ${missing.join(' and ')}. Install a C compiler and make ` +
        '(on Debian: sudo apt-get install gcc libc6-dev make).',
    );
  }
  // Both write into `scratch`, so both must have ended before the caller removes it.
  const steps = [obtainSource(scratch), findDependencies(scratch)];
  await Promise.allSettled(steps);
  const [source, { env, libraries }] = await Promise.all(steps);
  log(`compiling libdqlite ${source.version} from ${source.origin} (once)`);

  const name = `dqlite-${source.version}`;
  const tree = join(scratch, name);
  await prepareTree(source, tree);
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
    if (license) await copyFile(license, join(target, 'licenses', `${soname.split('.')[0]}.txt`));
    else log(`The license of ${soname} was not found. Add it before you distribute the engine.`);
  }
  const readme = await readFile(join(RECIPE_FOLDER, 'package-readme.md'), 'utf8');
  await writeFile(join(target, 'README.md'), readme.replaceAll('VERSION', source.version));
  await writeFile(join(target, 'package.json'), manifest(version, source.version));
}

/**
 * Unpacks and patches the source. The tree can then be built without this repository.
 *
 * @param {import('./source.mjs').Source} source
 * @param {string} tree
 */
export async function prepareTree(source, tree) {
  await unpack(source, tree);
  await applyPatches(tree);
  if (source.version !== PINNED_RELEASE.version) {
    const note = `/* The patches are tested with release ${PINNED_RELEASE.version} only. See identity.c. */\n`;
    await writeFile(join(tree, 'microcluster', 'untested.h'), note);
  }
}

/** Writes the patches into `target`, as unified diffs against `source`. */
async function writeSeries(source, scratch, target) {
  const tree = join(scratch, 'unpatched');
  await unpack(source, tree);
  await writeDiffs({ tree, scratch, target });
}

async function unpack({ file }, tree) {
  await mkdir(tree, { recursive: true });
  await runOrThrow('tar', ['-xf', file, '-C', tree, '--strip-components=1', '--no-same-owner']);
}

function manifest(version, libdqliteVersion) {
  const fields = {
    name: ENGINE_PACKAGE,
    version,
    description: `libdqlite ${libdqliteVersion} for @microcluster/dqlite, on ${process.platform}-${process.arch}.`,
    license: 'LGPL-3.0-only WITH LGPL-3.0-linking-exception',
    os: [process.platform],
    cpu: [process.arch],
    libc: [process.report.getReport().header.glibcVersionRuntime ? 'glibc' : 'musl'],
    files: ['lib', 'licenses', 'source'],
    preferUnplugged: true,
  };
  return `${JSON.stringify(fields, undefined, 2)}\n`;
}
