/**
 * Compiles the libraries and the programs, and makes few files of each program: `npm run build`.
 *
 * The programs import some 2,000 files. Read one by one, these take longer than everything else that a daemon does
 * until it answers.
 */
import { createHash } from 'node:crypto';
import { readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withLock } from './setup/lock.mjs';
import { run, tail } from './setup/run.mjs';
import { root } from './setup.mjs';

const DATABASE_PROCESS = { 'database-process': 'libs/dqlite/dist/process/main.js' };
/** Applications that tests start as daemons of their own; the name is that of their source. */
const TEST_PROGRAMS = [
  'test/failpoints/microd',
  'test/faults/cluster/application',
  'test/faults/cluster/next-release',
  'test/lifecycle/application',
  'test/servers/application',
  'test/upgrades/application',
  'test/upgrades/shop',
];
/**
 * What is bundled, by its folder in `dist`. Programs of one bundle share files, so that the command line is one of its
 * own: it would load what only a daemon needs.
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
 * Builds what is not up to date.
 *
 * @param {{log?: (text: string) => void, tests?: boolean}} [options] `tests` also bundles what tests start. Default: false
 * @throws {Error} with what the compiler says
 */
export async function build({ log = console.log, tests = false } = {}) {
  await withLock(root, () => compileAndBundle(log, tests), log);
}

async function compileAndBundle(log, tests) {
  log('building');
  const compiler = 'node_modules/@typescript/native/bin/tsc';
  const { code, output } = await run(process.execPath, [compiler, '-b', 'tsconfig.json'], {
    cwd: root,
  });
  if (code !== 0) throw new Error(`The build failed:\n${tail(output, 40)}`);
  const sources = await fingerprint();
  const wanted = Object.keys(BUNDLES).filter((name) => tests || name !== 'test');
  await Promise.all(wanted.map((name) => bundle(name, sources)));
}

/** Changes with every file that goes into the programs. */
async function fingerprint() {
  const libraries = ['cli', 'dqlite', 'microcluster', 'testing'];
  const compiled = ['build', ...libraries.map((name) => `libs/${name}/dist`)];
  const files = ['package-lock.json', 'scripts/build.mjs'];
  for (const folder of compiled) {
    const names = await readdir(join(root, folder));
    files.push(
      ...names.filter((name) => name.endsWith('.tsbuildinfo')).map((n) => `${folder}/${n}`),
    );
  }
  files.push(...TEST_PROGRAMS.map((name) => `${name}.mjs`));
  const hash = createHash('sha256');
  for (const file of files) hash.update(await readFile(join(root, file)));
  return hash.digest('hex');
}

/** Makes a bundle, unless it is there and made of the same sources. */
async function bundle(name, sources) {
  const folder = join(root, 'dist', name);
  // Written last: it is missing while the bundle is incomplete.
  const stamp = join(folder, '.made-of');
  if ((await readFile(stamp, 'utf8').catch(() => '')) === sources) return;
  await rm(folder, { recursive: true, force: true });
  // Not before the packages are installed.
  const { rolldown } = await import('rolldown');
  const made = await rolldown({
    cwd: root,
    input: BUNDLES[name],
    platform: 'node',
    external: ['koffi', 'sqlite3'],
    plugins: [withoutOldTypeorm],
    onLog(level, entry, print) {
      // Nest and TypeORM ask for packages that an application may do without.
      if (entry.code !== 'UNRESOLVED_IMPORT' && entry.code !== 'EVAL') print(level, entry);
    },
  });
  try {
    // Nest and TypeORM go by the names of classes.
    await made.write({ dir: folder, format: 'esm', keepNames: true });
  } finally {
    await made.close();
  }
  await writeFile(stamp, sources);
}

/**
 * `@nestjs/typeorm` looks for classes of TypeORM 0.3 by a `require` that no bundler follows: it would load the whole of
 * TypeORM a second time, only to find that they are gone.
 */
const withoutOldTypeorm = {
  name: 'without-old-typeorm',
  transform: {
    filter: { id: /@nestjs\/typeorm\/dist\/common\/typeorm-compat\.js$/ },
    handler: () => 'export const Connection = undefined, AbstractRepository = undefined;',
  },
};

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  try {
    await build({ tests: true });
  } catch (error) {
    console.error(`Error: ${error.message}`);
    process.exitCode = 1;
  }
}
