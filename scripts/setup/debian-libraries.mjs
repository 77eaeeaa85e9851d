/** Unpacks Debian's builds of libdqlite and libcowsql into the cache, for tests. Nothing is installed. */
import { copyFile, mkdir, realpath } from 'node:fs/promises';
import { basename, delimiter, dirname, join } from 'node:path';
import { PrivateApt } from '../../libs/engine/support/apt.mjs';
import { cacheEntry, cacheFolder } from '../../libs/engine/support/cache.mjs';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

/**
 * `version` is what the library reports, which lags behind its release. A library with `glibc` needs that version or a
 * later one, and its packages include a C library for machines with an older one.
 */
export const DEBIAN_LIBRARIES = {
  1.11: {
    name: 'dqlite',
    version: '1.10.0',
    suite: 'bookworm',
    packages: ['libdqlite0', 'libraft2'],
  },
  '1.18.1': {
    name: 'dqlite',
    version: '1.18.0',
    suite: 'trixie',
    packages: ['libdqlite0', 'libuv1t64', 'libsqlite3-0', 'libc6', 'libstdc++6', 'libgcc-s1'],
    glibc: '2.38',
  },
  cowsql: {
    name: 'cowsql',
    version: '1.15.6',
    suite: 'bookworm-backports',
    packages: ['libcowsql0', 'libraft0'],
  },
};

/** Its programs run on every later release too. It supplies patchelf, and the libuv that backports link to. */
const OLDEST_SUITE = 'bookworm';
const TRIPLET = { x64: 'x86_64-linux-gnu', arm64: 'aarch64-linux-gnu' }[process.arch];

/** Prints the version of the library, as the database process would load it. */
const PRINT_VERSION = `
  const library = require('koffi').load(process.env.MICROCLUSTER_LIBDQLITE, { deep: true });
  const number = library.func(process.argv[1] + '_version_number', 'int', [])();
  console.log([Math.floor(number / 10000), Math.floor(number / 100) % 100, number % 100].join('.'));
`;

/**
 * The variables that make a daemon run on one of {@link DEBIAN_LIBRARIES}. Downloads the library unless it is cached.
 *
 * @param {string} root the repository, with its npm packages installed
 * @param {string} choice a key of {@link DEBIAN_LIBRARIES}
 * @param {(text: string) => void} [log]
 * @returns {Promise<{MICROCLUSTER_LIBDQLITE: string, PATH: string}>}
 * @throws {Error} when it cannot be downloaded or loaded, or has another version
 */
export async function libraryEnvironment(root, choice, log = console.log) {
  const library = DEBIAN_LIBRARIES[choice];
  if (TRIPLET === undefined) throw new Error(`${process.arch} is not supported: use x64 or arm64`);
  const cache = await cacheFolder(root);
  const download = (folders) => {
    log(`downloading lib${library.name} from Debian ${library.suite} (once)`);
    return unpack(library, folders);
  };
  const tree = await cacheEntry(cache, `debian-${choice}-${process.arch}`, download, { log });
  const variables = {
    MICROCLUSTER_LIBDQLITE: libraryFile(tree, library),
    PATH: process.env['PATH'] ?? '',
  };
  if (library.glibc !== undefined && !hasGlibc(library.glibc)) {
    const name = `${basename(tree)}-node-${process.version}`;
    const folder = await cacheEntry(cache, name, ({ target }) => relinkNode(tree, target), { log });
    variables.PATH = [join(folder, 'bin'), variables.PATH].join(delimiter);
  }
  await assertVersion(root, library, variables);
  return variables;
}

function libraryFile(tree, { name }) {
  return join(tree, 'usr/lib', TRIPLET, `lib${name}.so.0`);
}

async function unpack(library, { target, scratch }) {
  const open = (suite) => PrivateApt.open(join(scratch, suite), { type: 'deb', suite });
  const oldest = await open(OLDEST_SUITE);
  await oldest.unpack(['patchelf', 'libuv1'], target);
  const apt = library.suite === OLDEST_SUITE ? oldest : await open(library.suite);
  await apt.unpack(library.packages, target);
  const file = await realpath(libraryFile(target, library));
  await patchelf(target, '--force-rpath', '--set-rpath', '$ORIGIN', file);
}

/**
 * Writes a copy of Node that runs on the C library in `tree`. Unlike LD_LIBRARY_PATH, this applies to forked database
 * processes and to no other program.
 */
async function relinkNode(tree, target) {
  const node = join(target, 'bin', 'node');
  await mkdir(dirname(node));
  await copyFile(process.execPath, node);
  const libraries = join(tree, 'usr/lib', TRIPLET);
  const loader = basename((await patchelf(tree, '--print-interpreter', node)).trim());
  await patchelf(tree, '--set-interpreter', join(libraries, loader), node);
  // Unlike a RUNPATH, an RPATH also applies to the dependencies of addons.
  await patchelf(tree, '--force-rpath', '--set-rpath', libraries, node);
}

function patchelf(tree, ...args) {
  return runOrThrow(join(tree, 'usr/bin/patchelf'), args);
}

function hasGlibc(wanted) {
  const { glibcVersionRuntime = '0' } = process.report.getReport().header;
  return glibcVersionRuntime.localeCompare(wanted, 'en', { numeric: true }) >= 0;
}

async function assertVersion(root, { name, version }, variables) {
  const options = { cwd: root, env: { ...process.env, ...variables } };
  const loaded = (await runOrThrow('node', ['--eval', PRINT_VERSION, name], options)).trim();
  if (loaded !== version) {
    throw new Error(`${variables.MICROCLUSTER_LIBDQLITE} reports ${loaded} instead of ${version}`);
  }
}
