/**
 * Compiles the libraries and bundles the programs: `npm run build`.
 *
 * An unbundled daemon imports about 2,000 files. Loading them takes longer than the rest of its startup.
 */
import { createHash } from 'node:crypto';
import { readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildConsoleUi } from './console-ui.mjs';
import { withLock } from '../libs/engine/support/lock.mjs';
import { run, tail } from '../libs/engine/support/run.mjs';
import { runScript } from './options.mjs';
import { root, setUp } from './setup.mjs';

const DATABASE_PROCESS = { 'database-process': 'libs/dqlite/dist/process/main.js' };
/** Applications that tests start as daemons, by source path. */
const TEST_PROGRAMS = [
  'test/addresses/leading-holder-application',
  'test/addresses/virtual-address-application',
  'test/cli/support-application',
  'test/console/support/backups-application',
  'test/console/support/forms-application',
  'test/console/support/queue-application',
  'test/console/support/setup-application',
  'test/failpoints/microd',
  'test/faults/cluster/application',
  'test/faults/cluster/next-release',
  'test/hooks/application',
  'test/lifecycle/application',
  'test/overload/application',
  'test/services/job-application',
  'test/servers/application',
  'test/status/marked-application',
  'test/upgrades/application',
  'test/upgrades/shop',
];
/** The files of the repository that those programs import, other than the libraries. */
const TEST_PROGRAM_IMPORTS = [
  'test/faults/cluster/changes.mjs',
  'test/faults/cluster/common.mjs',
  'test/faults/cluster/local-reads.mjs',
  'test/faults/cluster/queue.mjs',
  'test/faults/cluster/services.mjs',
];
/**
 * The entry points of each bundle, by folder in `dist`. Entry points of one bundle share chunks, so the CLI has a
 * separate bundle to avoid loading daemon code.
 */
const BUNDLES = {
  microd: { main: 'build/microd/main.js', ...DATABASE_PROCESS },
  microctl: { main: 'build/microctl/main.js' },
  test: {
    ...Object.fromEntries(
      TEST_PROGRAMS.map((name) => [name.replace(/^test\//, ''), `${name}.mjs`]),
    ),
    ...DATABASE_PROCESS,
  },
};

/**
 * Builds everything that is out of date.
 *
 * @param {{log?: (text: string) => void, tests?: boolean}} [options] `tests` also bundles the test programs
 * @throws {Error} with the compiler's output
 */
export async function build({ log = console.log, tests = false } = {}) {
  await withLock(root, () => compileAndBundle(log, tests), log);
}

/**
 * Runs the setup and the build. The build does not need the engine, so it does not wait for it.
 *
 * @param {Parameters<typeof setUp>[0] & {tests?: boolean}} [options]
 */
export async function setUpAndBuild({ log = console.log, tests = false, ...options } = {}) {
  let built;
  await setUp({ ...options, log, meanwhile: () => (built = compileAndBundle(log, tests)) });
  await (built ?? build({ log, tests }));
}

async function compileAndBundle(log, tests) {
  log('building');
  const compiler = 'node_modules/@typescript/native/bin/tsc';
  // Each checker resolves the types of Nest, TypeORM and zod again. The default of four doubles the CPU time.
  const args = [compiler, '-b', 'tsconfig.json', '--checkers', '1'];
  const { code, output } = await run(process.execPath, args, { cwd: root });
  if (code !== 0) throw new Error(`The build failed:\n${tail(output, 40)}`);
  const sources = (await fingerprint()) + (await buildConsoleUi());
  const wanted = Object.keys(BUNDLES).filter((name) => tests || name !== 'test');
  await Promise.all(wanted.map((name) => bundle(name, sources)));
}

/** A hash that changes whenever an input of the bundles changes. */
async function fingerprint() {
  const libraries = ['cli', 'console', 'dqlite', 'microcluster', 'services', 'testing'];
  const compiled = ['build', ...libraries.map((name) => `libs/${name}/dist`)];
  const files = ['package-lock.json', 'scripts/build.mjs'];
  for (const folder of compiled) {
    const names = await readdir(join(root, folder));
    files.push(
      ...names.filter((name) => name.endsWith('.tsbuildinfo')).map((n) => `${folder}/${n}`),
    );
  }
  files.push(...TEST_PROGRAMS.map((name) => `${name}.mjs`), ...TEST_PROGRAM_IMPORTS);
  const hash = createHash('sha256');
  for (const file of files) hash.update(await readFile(join(root, file)));
  return hash.digest('hex');
}

/** Writes a bundle, unless an existing one was built from the same sources. */
async function bundle(name, sources) {
  const folder = join(root, 'dist', name);
  // Written last, so an incomplete bundle has no stamp.
  const stamp = join(folder, '.made-of');
  if ((await readFile(stamp, 'utf8').catch(() => '')) === sources) return;
  await rm(folder, { recursive: true, force: true });
  // Imported here because this script is loaded before the packages are installed.
  const { rolldown } = await import('rolldown');
  const made = await rolldown({
    cwd: root,
    input: BUNDLES[name],
    platform: 'node',
    external: ['koffi', 'sqlite3'],
    plugins: [withoutOldTypeorm],
    onLog(level, entry, print) {
      // Nest and TypeORM import optional packages that need not be installed.
      if (entry.code !== 'UNRESOLVED_IMPORT' && entry.code !== 'EVAL') print(level, entry);
    },
  });
  try {
    // Nest and TypeORM depend on class names, and on reflect-metadata running before any decorator.
    await made.write({ dir: folder, format: 'esm', keepNames: true, strictExecutionOrder: true });
  } finally {
    await made.close();
  }
  await writeFile(stamp, sources);
}

/**
 * `@nestjs/typeorm` probes for classes of TypeORM 0.3 with a `require` that bundlers do not follow. At run time that
 * would load all of TypeORM a second time, only to find that the classes no longer exist.
 */
const withoutOldTypeorm = {
  name: 'without-old-typeorm',
  transform: {
    filter: { id: /@nestjs\/typeorm\/dist\/common\/typeorm-compat\.js$/ },
    handler: () => 'export const Connection = undefined, AbstractRepository = undefined;',
  },
};

if (process.argv[1] === fileURLToPath(import.meta.url))
  await runScript(() => build({ tests: true }));
