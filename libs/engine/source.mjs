/** Obtains and verifies the sources of libdqlite and SQLite. */
import { createHash } from 'node:crypto';
import { mkdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { debianArchive, downloadWithApt } from './support/apt.mjs';
import { download } from './support/download.mjs';
import { runOrThrow } from './support/run.mjs';

/**
 * @typedef {object} Release
 * @property {string} name Debian's source package
 * @property {string} version
 * @property {string} file the name of the tarball in Debian's archive
 * @property {string} url a permanent address of the same tarball
 * @property {string} sha256
 * @property {string} variable the environment variable that names a local copy
 */
/** @typedef {{file: string, version: string, origin: string}} Source a verified tarball */

/** @type {Release} */
export const LIBDQLITE = {
  name: 'dqlite',
  version: '1.18.7',
  file: 'dqlite_1.18.7.orig.tar.gz',
  url: 'https://github.com/canonical/dqlite/archive/refs/tags/v1.18.7.tar.gz',
  sha256: 'cf244ef937d419edd93aed3960d8222b38f09af82acca78fde586c3d04c35a52',
  variable: 'MICROCLUSTER_ENGINE_SOURCE',
};

/**
 * Debian repacks SQLite's source tree, so upstream has no file with this hash.
 *
 * @type {Release}
 */
export const SQLITE = {
  name: 'sqlite3',
  version: '3.53.4',
  file: 'sqlite3_3.53.4.orig.tar.xz',
  url: 'https://snapshot.debian.org/file/de280fe9be54a8b703352cfe890b06f4db8013f2',
  sha256: '05366adc8ee80c6b1faa71285b49d133c2121238ca58934b077fdeb95934abd4',
  variable: 'MICROCLUSTER_SQLITE_SOURCE',
};

/** Where to look, in this order. Debian's archive drops a release when it gets a later one. */
const ORIGINS = {
  'the Debian archive': fromDebianPool,
  'its permanent address': fromPermanentAddress,
};

/**
 * Returns the tarball that the release's variable names, or else downloads one into `folder`.
 *
 * @param {string} folder
 * @param {{release?: Release, origins?: Partial<typeof ORIGINS>, localFile?: string}} [options]
 * @returns {Promise<Source>}
 * @throws {Error} with the reason for each origin
 */
export async function obtainSource(
  folder,
  { release = LIBDQLITE, origins = ORIGINS, localFile = process.env[release.variable] } = {},
) {
  const { name, version, url, variable } = release;
  if (localFile) {
    // npm runs scripts in the repository, not in the folder in which it was called.
    const file = resolve(process.env['INIT_CWD'] ?? '.', localFile);
    try {
      return { ...(await verified(file, release)), origin: 'a local file' };
    } catch (cause) {
      const advice = `${variable} must name the tarball of ${name} ${version}`;
      throw new Error(`${advice}: ${cause.message}`, { cause });
    }
  }
  const failures = [];
  for (const [origin, obtain] of Object.entries(origins)) {
    try {
      return { ...(await obtain(folder, release)), origin };
    } catch (error) {
      failures.push(`- ${origin}: ${error.message}`);
    }
  }
  throw new Error(
    `Cannot download the source of ${name} ${version}.\n${failures.join('\n')}\n` +
      `Download ${url} on another machine, and set ${variable} to the file.`,
  );
}

/** @type {(source: Source, tree: string) => Promise<void>} */
export async function unpack({ file }, tree) {
  await mkdir(tree, { recursive: true });
  await runOrThrow('tar', ['-xf', file, '-C', tree, '--strip-components=1', '--no-same-owner']);
}

async function fromDebianPool(folder, release) {
  const { name, file } = release;
  const target = join(folder, file);
  await downloadWithApt(`${await debianArchive()}pool/main/${name[0]}/${name}/${file}`, target);
  return verified(target, release);
}

async function fromPermanentAddress(folder, release) {
  const target = join(folder, release.file);
  await download(release.url, target);
  return verified(target, release);
}

async function verified(file, { version, sha256 }) {
  const actual = createHash('sha256')
    .update(await readFile(file))
    .digest('hex');
  if (actual !== sha256) throw new Error(`${file} has the SHA-256 ${actual} instead of ${sha256}`);
  return { file, version };
}
