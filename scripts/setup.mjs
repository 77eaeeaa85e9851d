/**
 * Prepares a fresh clone: installs the npm packages, builds the pinned engine and compiles sqlite3. Skips completed
 * steps, and prints the command for anything that it cannot install.
 *
 * Run it with `npm run setup`. `npm test`, `npm run demo` and `npm run bench` also call it.
 *
 *   --all   also install the system packages without which some tests are skipped
 */
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { hasProgram } from '../libs/engine/support/run.mjs';
import { cachedEngine, installEngine, isEngineInstalled } from '../libs/engine/cache.mjs';
import { missingTools } from '../libs/engine/dependencies.mjs';
import { optionsOf, runScript } from './options.mjs';
import { withLock } from '../libs/engine/support/lock.mjs';
import { SYSTEM_NEEDS } from './setup/needs.mjs';
import { installPackages, packagesAreInstalled } from './setup/npm-packages.mjs';
import { progress } from './setup/progress.mjs';
import {
  buildSqlite3,
  fetchSqlite3,
  hasCompiler,
  hasSqliteLibrary,
  sqlite3Works,
} from './setup/sqlite3.mjs';
import { installSystemPackages } from './setup/system-packages.mjs';

/** The repository. */
export const root = resolve(dirname(fileURLToPath(import.meta.url)), '..');
/** macOS gets only the npm packages and the embedded engine. */
export const isMacOs = process.platform === 'darwin';

/**
 * Installs whatever is missing.
 *
 * @param {{log?: (text: string) => void, embedded?: boolean, interop?: boolean, faults?: boolean,
 *   clocks?: boolean, inspection?: boolean, pinned?: boolean,
 *   meanwhile?: () => Promise<void>}} [options]
 *   `embedded` compiles sqlite3 for the embedded engine. `interop` installs Debian's dqlite tools for the
 *   interoperability tests. `faults` installs the tools for network namespaces, and `clocks` the C compiler for
 *   the clock faults. `inspection` installs the programs with which tests check packages, units and backups.
 *   `pinned` builds the pinned engine.
 *   If anything is missing, `meanwhile` runs under the lock once the npm packages are installed, while the engine builds.
 * @throws {Error} if the npm packages or the pinned engine cannot be installed
 */
export async function setUp({
  log = console.log,
  embedded = true,
  interop = process.env['CI'] === 'true' && !isMacOs,
  faults = false,
  clocks = false,
  inspection = false,
  pinned = !isMacOs,
  meanwhile,
} = {}) {
  const whatIsWanted = () =>
    whatIsMissing({ embedded, interop, faults, clocks, inspection, pinned });
  if (Object.values(await whatIsWanted()).some(Boolean)) {
    await withLock(root, async () => install(await whatIsWanted(), log, meanwhile), log);
  }
}

/** Checks the npm packages, the engine, the compiled sqlite3 and each entry of {@link SYSTEM_NEEDS}. */
async function whatIsMissing({ embedded, interop, faults, clocks, inspection, pinned }) {
  const packages = !packagesAreInstalled(root);
  const sqlite3 = embedded && (packages || !(await sqlite3Works(root)));
  // Installing the npm packages empties node_modules, where the engine is.
  const engine = pinned && (packages || !(await isEngineInstalled(root)));
  return {
    packages,
    sqlite3,
    engine,
    interop: interop && !(await hasProgram('dqlite-demo')),
    inspection: inspection && (await lacksAny('dpkg-shlibdeps', 'sqlite3', 'systemd-analyze')),
    namespaces: faults && (await lacksAny('ip', 'nft')),
    clockCompiler: clocks && !(await hasProgram('cc')),
    engineCompiler: engine && (await missingTools()).length > 0,
    compiler: sqlite3 && !(await hasCompiler()),
    sqliteLibrary: sqlite3 && !isMacOs && !(await hasSqliteLibrary()),
  };
}

async function lacksAny(...programs) {
  return (await Promise.all(programs.map(hasProgram))).includes(false);
}

async function install(missing, log, meanwhile) {
  const step = progress(log);
  const needs = Object.keys(SYSTEM_NEEDS).filter((name) => missing[name]);
  const fromSystem = step('apt', installFromSystem(needs, log));
  // The engine is built in the cache, so it does not wait for the npm packages.
  const building = missing.engine
    ? step('the engine', buildEngine(missing.engineCompiler ? fromSystem : undefined, log))
    : undefined;
  try {
    if (missing.packages) {
      log('installing npm packages');
      await step('npm', installPackages(root));
    }
    if (missing.sqlite3) await fetchSqlite3(root);
    await fromSystem;
    if (missing.sqlite3 && !(await sqlite3Works(root))) await step('sqlite3', installSqlite3(log));
    await step('the build', meanwhile?.());
  } finally {
    await Promise.all([fromSystem, building]);
  }
  if (!missing.engine) return;
  const failure = await building;
  if (failure !== undefined) throw failure;
  await installEngine(root, { log });
}

/** Resolves with the error if the build fails. */
async function buildEngine(compilerInstalled, log) {
  await compilerInstalled;
  return cachedEngine(root, { log }).then(
    () => undefined,
    (error) => error,
  );
}

/**
 * Installs all packages with one apt call, which is much faster. If that fails, retries each group separately, so that
 * one failure does not block the others.
 */
async function installFromSystem(needs, log) {
  const packages = needs.flatMap((name) => SYSTEM_NEEDS[name].packages);
  if (packages.length === 0) return;
  log(`installing ${packages.join(', ')} (apt-get install)`);
  if ((await installSystemPackages(packages)) === undefined) return;
  for (const name of needs) {
    const need = SYSTEM_NEEDS[name];
    const obstacle = await installSystemPackages(need.packages);
    if (obstacle) log(need.explain(obstacle));
  }
}

async function installSqlite3(log) {
  log('compiling sqlite3, the embedded engine (once)');
  const obstacle = await buildSqlite3(root);
  if (obstacle) {
    log(
      `sqlite3 is not available: ${obstacle}\nEverything but the embedded engine works without it.`,
    );
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { all } = optionsOf(import.meta.filename, { all: { type: 'boolean' } });
  await runScript(async () => {
    await setUp(all && { interop: true, faults: true, clocks: true, inspection: true });
    const state = (isAvailable) => (isAvailable ? 'available' : 'missing');
    console.log(
      `ready: pinned engine ${state(!isMacOs)}, embedded engine ${state(await sqlite3Works(root))}`,
    );
  });
}
