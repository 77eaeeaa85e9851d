/** A libdqlite build other than the pinned engine, for `MICROCLUSTER_LIBDQLITE`. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { REPOSITORY } from './programs.js';

const DOWNLOAD_TIMEOUT_MS = 300_000;

/** The other libraries come from the machine's Debian archive. */
export const isDebian = /^ID="?debian"?$/m.test(
  await readFile('/etc/os-release', 'utf8').catch(() => ''),
);

/** The path of Debian 12's libdqlite 1.11, which is downloaded on first use. */
export async function debian12LibraryFile(): Promise<string> {
  const args = ['scripts/on-library.mjs', '1.11', 'printenv', 'MICROCLUSTER_LIBDQLITE'];
  const options = { cwd: REPOSITORY, timeout: DOWNLOAD_TIMEOUT_MS };
  return (await promisify(execFile)(process.execPath, args, options)).stdout.trim();
}
