/** A libdqlite build other than the pinned engine, as a Go member runs it. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { upstreamLibrary } from '../../scripts/ci-tools/unpatched-libdqlite.mjs';
import { REPOSITORY } from './programs.js';

/** The library comes from the machine's Debian archive. */
export const isDebian = /^ID="?debian"?$/m.test(
  await readFile('/etc/os-release', 'utf8').catch(() => ''),
);

/** The path of upstream's libdqlite, which is built on first use. */
export async function unpatchedLibraryFile(): Promise<string> {
  return join(await upstreamLibrary(REPOSITORY), 'lib/libdqlite.so.0');
}
