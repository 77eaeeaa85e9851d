/** Detects files that an operator supplied for the next start under a name that the daemon would ignore. */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { badRequest } from '../errors/microcluster-error.js';
import { originalName } from '../protocol/operator-input/original-name.js';
import { STATE_LAYOUT } from './layout.js';

/**
 * The files that the daemon looks for at startup, each with the names that browsers and editors turn it into.
 * `originalName` has already removed copy numbers and `.txt`.
 */
const STARTUP_FILES: readonly (readonly [name: string, variants: RegExp])[] = [
  [STATE_LAYOUT.recoveryArchive.name, /^recovery_db(?:-\d)?(?:\.(?:tar|gz|tgz|zip))+$/],
  [STATE_LAYOUT.patch.name, /^patch\.global(?:-\d)?\.sql$/],
];

/**
 * Fails if such a file would be ignored, because the member would then start with the data that the file was meant to
 * replace.
 *
 * @throws MicroclusterError `BAD_REQUEST` with the correct name
 */
export async function rejectMisnamedFiles(stateDir: string): Promise<void> {
  for (const file of await readdir(stateDir)) {
    const original = originalName(file);
    const intended = STARTUP_FILES.find(
      ([name, variants]) => file !== name && variants.test(original),
    );
    if (intended === undefined) continue;
    const reason =
      `The daemon would ignore ${path.join(stateDir, file)} because of its name; rename it to ${intended[0]}, or ` +
      'remove it';
    throw badRequest(reason);
  }
}
