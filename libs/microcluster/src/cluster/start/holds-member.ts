/** Whether a state directory belongs to a member, told by its database; what is damaged is refused, never started over. */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { isRaftFile } from '@microcluster/dqlite/internal';
import { recordedEngine } from '../../database/engine/recorded-engine.js';
import { EMBEDDED_FILE } from '../../database/engine/sqlite-runtime.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import { isPresent } from '../../state/file-presence.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { interruptedInitialisation } from '../join/initialisation-note.js';

const OTHERWISE =
  ', or, if the other members are well, remove this one there, empty its state directory and join again';

/**
 * Looks at the database directory (protocol.md, "State directory").
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` when data is there without the file that says whose: taken
 *   for a new daemon, the next bootstrap or join would be made on top of it
 */
export async function holdsMember(databasePath: string): Promise<boolean> {
  if ((await recordedEngine(databasePath)) === 'sqlite') return true;
  const info = path.join(databasePath, 'info.yaml');
  if (await isPresent(info)) return true;
  const names = await readdir(databasePath);
  if (names.some(isRaftFile)) throw lost(info);
  if (names.includes(EMBEDDED_FILE)) throw lost(path.join(databasePath, 'engine'));
  return false;
}

/**
 * Whether the daemon is a member's, for a start that makes it a new one otherwise.
 *
 * @throws MicroclusterError as {@link holdsMember}, and when a member's database directory is empty, as one is whose disk
 *   is not mounted
 */
export async function isInitialised(
  state: Pick<StateDirectory, 'databasePath' | 'truststorePath'>,
): Promise<boolean> {
  if (await holdsMember(state.databasePath)) return true;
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
 * Makes sure that a member has the key pair by which the others know it, before a new one would be made.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` naming what is missing
 */
export async function requireOwnIdentity(
  state: Pick<StateDirectory, 'path' | 'databasePath'>,
): Promise<void> {
  // What an interrupted bootstrap or join has left is undone at the start, key pair included.
  if ((await interruptedInitialisation(state.path)) !== undefined) return;
  if (!(await holdsMember(state.databasePath))) return;
  // A replacement that a crash interrupted is completed by this.
  if ((await loadKeyPair(state.path, 'server')) === undefined) {
    await requireKeyPair(state.path, 'server');
  }
}

/**
 * Makes sure that a member has its key pair: with a new one it would be a stranger to its own cluster.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` naming the first file of the pair that is missing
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
