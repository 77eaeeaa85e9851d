/** A libdqlite build other than the pinned engine, on which a member of an earlier release can run. */
import { readFile } from 'node:fs/promises';
import { debian12Library } from '../../scripts/ci-tools/unpatched-libdqlite.mjs';
import { REPOSITORY } from './programs.js';

/** The library comes from the machine's Debian archive. */
export const isDebian = /^ID="?debian"?$/m.test(
  await readFile('/etc/os-release', 'utf8').catch(() => ''),
);

/** The path of Debian 12's libdqlite 1.11, which is downloaded on first use. */
export function debian12LibraryFile(): Promise<string> {
  return debian12Library(REPOSITORY);
}
