/** Obtains and verifies the source of libdqlite. */
import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { debianArchive, downloadWithApt, PrivateApt } from '../../scripts/setup/apt.mjs';

/** @typedef {{version: string, sha256: string}} Release */
/** @typedef {{file: string, version: string, origin: string}} Source a verified tarball */

/** @type {Release} */
export const PINNED_RELEASE = {
  version: '1.18.7',
  sha256: 'cf244ef937d419edd93aed3960d8222b38f09af82acca78fde586c3d04c35a52',
};

const DOWNLOAD_TIMEOUT_MS = 60_000;

/** Where to look, in this order. The last origin is for the time when the pinned release has left Debian. */
export const ORIGINS = {
  'the Debian archive': fromDebianPool,
  'the upstream release': fromUpstream,
  'a later release in the Debian archive': fromSignedDebianSource,
};

/**
 * Returns the tarball that `MICROCLUSTER_ENGINE_SOURCE` names, or else downloads one into `folder`.
 *
 * @param {string} folder
 * @param {{release?: Release, origins?: Partial<typeof ORIGINS>, localFile?: string}} [options]
 * @returns {Promise<Source>}
 * @throws {Error} with the reason for each origin
 */
export async function obtainSource(
  folder,
  {
    release = PINNED_RELEASE,
    origins = ORIGINS,
    localFile = process.env['MICROCLUSTER_ENGINE_SOURCE'],
  } = {},
) {
  if (localFile) {
    // npm runs scripts in the repository, not in the folder in which it was called.
    const file = resolve(process.env['INIT_CWD'] ?? '.', localFile);
    try {
      return { ...(await verified(file, release)), origin: 'a local file' };
    } catch (cause) {
      const advice = `MICROCLUSTER_ENGINE_SOURCE must name the tarball of dqlite ${release.version}`;
      throw new Error(`${advice}: ${cause.message}`, { cause });
    }
  }
  const failures = [];
  for (const [origin, download] of Object.entries(origins)) {
    try {
      return { ...(await download(folder, release)), origin };
    } catch (error) {
      failures.push(`- ${origin}: ${error.message}`);
    }
  }
  throw new Error(
    `Cannot download the source of libdqlite.\n${failures.join('\n')}\n` +
      `Download ${upstreamUrl(release)} on another machine, and set MICROCLUSTER_ENGINE_SOURCE to the file.`,
  );
}

async function fromDebianPool(folder, release) {
  const name = `dqlite_${release.version}.orig.tar.gz`;
  const file = join(folder, name);
  await downloadWithApt(`${await debianArchive()}pool/main/d/dqlite/${name}`, file);
  return verified(file, release);
}

async function fromUpstream(folder, release) {
  const signal = AbortSignal.timeout(DOWNLOAD_TIMEOUT_MS);
  const response = await fetch(upstreamUrl(release), { signal });
  if (!response.ok) throw new Error(`the server responded with status ${response.status}`);
  const file = join(folder, 'upstream.tar.gz');
  await writeFile(file, Buffer.from(await response.arrayBuffer()));
  return verified(file, release);
}

/** The hash of a later release is unknown here, so apt verifies it against the signature of the archive. */
async function fromSignedDebianSource(folder, release) {
  const failures = [];
  for (const suite of ['unstable', 'testing', 'stable']) {
    try {
      const apt = await PrivateApt.open(join(folder, suite), { type: 'deb-src', suite });
      const offered = await apt.sourceVersions('dqlite');
      const found = offered.findLast((version) =>
        isSameSeriesAndNotOlder(version, release.version),
      );
      if (found === undefined) throw new Error(`it has version ${offered.join(', ') || 'none'}`);
      return { file: await apt.upstreamTarball('dqlite', found), version: found.split('-')[0] };
    } catch (error) {
      failures.push(`${suite}: ${error.message}`);
    }
  }
  throw new Error(failures.join('; '));
}

/** Whether a Debian version such as `1.18.9-1` is `pinned` or a later patch release of it. */
export function isSameSeriesAndNotOlder(debianVersion, pinned) {
  const [, series, patch] = /^(\d+\.\d+)\.(\d+)-/.exec(debianVersion) ?? [];
  const [major, minor, pinnedPatch] = pinned.split('.');
  return series === `${major}.${minor}` && Number(patch) >= Number(pinnedPatch);
}

function upstreamUrl({ version }) {
  return `https://github.com/canonical/dqlite/archive/refs/tags/v${version}.tar.gz`;
}

async function verified(file, { version, sha256 }) {
  const actual = createHash('sha256')
    .update(await readFile(file))
    .digest('hex');
  if (actual !== sha256) throw new Error(`${file} has the SHA-256 ${actual} instead of ${sha256}`);
  return { file, version };
}
