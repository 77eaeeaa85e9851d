/**
 * Determines from the database files whether a state directory belongs to a member. A damaged one is rejected, never
 * reinitialized.
 */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { isRaftFile } from '@microcluster/dqlite/internal';
import { engineFile } from '../../database/engine/recorded-engine.js';
import { EMBEDDED_FILE } from '../../database/engine/sqlite-runtime.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import { isPresent } from '../../state/file-presence.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { initializationJournal } from '../join/initialization-journal.js';

const OTHERWISE =
  ', or, if the other members are healthy, remove this member from the cluster, empty its state directory and ' +
  'join again';

/**
 * Inspects the database directory (protocol.md, "State directory").
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` if there is data but the file that identifies it is missing.
 * Otherwise the daemon would count as new, and the next bootstrap or join would overwrite the data.
 */
export async function hasMemberData(databasePath: string): Promise<boolean> {
  if ((await engineFile.read(databasePath)) === 'sqlite') return true;
  const info = path.join(databasePath, 'info.yaml');
  if (await isPresent(info)) return true;
  const names = await readdir(databasePath);
  if (names.some(isRaftFile)) throw lost(info);
  if (names.includes(EMBEDDED_FILE)) throw lost(path.join(databasePath, 'engine'));
  return false;
}

/**
 * Whether the daemon is a member. If it is not, it starts uninitialized.
 *
 * @throws MicroclusterError the errors of {@link hasMemberData}, and if a member's database directory is empty, for
 * example because its disk is not mounted
 */
export async function isInitialized(
  state: Pick<StateDirectory, 'databasePath' | 'truststorePath'>,
): Promise<boolean> {
  if (await hasMemberData(state.databasePath)) return true;
  const trusted = await readdir(state.truststorePath);
  if (trusted.some((name) => name.endsWith('.yaml'))) {
    throw new MicroclusterError('STATE_FILE_UNREADABLE', {
      file: state.databasePath,
      reason: `it is empty although this machine knows the members of its cluster; mount its disk, or restore it from a backup${OTHERWISE}`,
    });
  }
  return false;
}

/**
 * Checks that a member has the key pair that identifies it. Call this before a missing pair would be generated.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` naming the missing file
 */
export async function requireMemberKeyPair(
  state: Pick<StateDirectory, 'path' | 'databasePath'>,
): Promise<void> {
  // An interrupted bootstrap or join is rolled back at startup, including its key pair.
  if ((await initializationJournal.pending(state.path)) !== undefined) return;
  if (!(await hasMemberData(state.databasePath))) return;
  // Loading the pair also completes a write that a crash interrupted.
  if ((await loadKeyPair(state.path, 'server')) === undefined) {
    await requireKeyPair(state.path, 'server');
  }
}

/**
 * Checks that a member has its key pair. With a new one, its cluster would not trust it.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` naming the first missing file of the pair
 */
export async function requireKeyPair(stateDir: string, name: string): Promise<void> {
  for (const suffix of ['key', 'crt']) {
    const file = path.join(stateDir, `${name}.${suffix}`);
    if (!(await isPresent(file))) throw lost(file);
  }
}

function lost(file: string): MicroclusterError {
  const reason = `it is missing although this member has a database; restore it from a backup${OTHERWISE}`;
  return new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason });
}
