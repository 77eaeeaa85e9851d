/** Builds the engine package: our libdqlite, the libraries that it links to, their licenses, and its source. */
import { copyFile, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runOrThrow } from '../setup/run.mjs';
import { findDependencies, missingTools } from './dependencies.mjs';
import { applyPatches } from './patches.mjs';
import { obtainSource } from './source.mjs';

export const RECIPE_FOLDER = dirname(fileURLToPath(import.meta.url));
export const ENGINE_PACKAGE = `@microcluster/engine-${process.platform}-${process.arch}`;

/** Copied into the source tree, which makes the tree complete: it can be built without this repository. */
const BUILD_FILE = /^Makefile$|\.[ch]$|patches\.mjs$/;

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
  await prepareTree(source.file, tree);
  for (const folder of ['lib', 'licenses', 'source']) {
    await mkdir(join(target, folder), { recursive: true });
  }
  await runOrThrow('tar', ['-czf', join(target, 'source', `${name}.tar.gz`), '-C', scratch, name]);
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

async function prepareTree(tarball, tree) {
  await mkdir(join(tree, 'microcluster'), { recursive: true });
  await runOrThrow('tar', ['-xf', tarball, '-C', tree, '--strip-components=1', '--no-same-owner']);
  await applyPatches(tree);
  for (const file of (await readdir(RECIPE_FOLDER)).filter((name) => BUILD_FILE.test(name))) {
    await copyFile(join(RECIPE_FOLDER, file), join(tree, 'microcluster', file));
  }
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
