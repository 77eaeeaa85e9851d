/** Notices files that were put there for the next start under a name that is not read. */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { originalName } from '../protocol/operator-input/original-name.js';
import { STATE_LAYOUT } from './layout.js';

/** What a start looks for, by what browsers and editors make of it beside copy numbers and `.txt`. */
const STARTUP_FILES: readonly (readonly [name: string, variants: RegExp])[] = [
  [STATE_LAYOUT.recoveryArchive.name, /^recovery_db(?:-\d)?(?:\.(?:tar|gz|tgz|zip))+$/],
  [STATE_LAYOUT.patch.name, /^patch\.global(?:-\d)?\.sql$/],
];

/**
 * Makes sure that no such file would be passed over: a member must not start with the data that it was to replace.
 *
 * @throws MicroclusterError `BAD_REQUEST` that says how to name it
 */
export async function rejectMisnamedFiles(stateDir: string): Promise<void> {
  for (const file of await readdir(stateDir)) {
    const original = originalName(file);
    const intended = STARTUP_FILES.find(
      ([name, variants]) => file !== name && variants.test(original),
    );
    if (intended === undefined) continue;
    const reason = `${path.join(stateDir, file)} is not read under this name; rename it to ${intended[0]}, or remove it`;
    throw new MicroclusterError('BAD_REQUEST', { reason });
  }
}
