/** Loads a stopped member's recovery archive on demand, instead of at the daemon's next start. */
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { badRequest } from '../../errors/microcluster-error.js';
import { rejectMisnamedFiles } from '../../state/misnamed-files.js';
import { completeInterrupted } from './at-start.js';
import { loadSteps, prepareLoad, type LoadOptions } from './load.js';
import type { NewerData } from './newer-data.js';
import { readOfflineMembers } from './offline-members.js';
import { RECOVERY_ARCHIVE, pendingArchiveStatus } from './pending-archive.js';
import { runSteps } from './plan.js';
import { withOfflineLock } from './offline-lock.js';

/**
 * - `loaded`: the archive replaced the member's database.
 * - `resumed`: an interrupted load was completed.
 * - `unchanged`: the member created this archive, or has already loaded it.
 */
export type LoadOutcome =
  | {
      readonly status: 'loaded';
      /** The backup of the database that was replaced. */
      readonly backup: string;
      /** Set if `discardNewerData` took effect. */
      readonly discarded: NewerData | undefined;
    }
  | { readonly status: 'resumed' | 'unchanged' };

/**
 * Loads `recovery_db.tar.gz` from the state directory. The daemon must be stopped. If the load is interrupted after its
 * checks, the next call or the next start completes it.
 *
 * @throws MicroclusterError `RECOVERY_ARCHIVE_STALE` or `RECOVERY_ARCHIVE_DIVERGED` if the member has data that the
 * archive lacks, and other codes if the archive is missing, corrupt or from another cluster. Nothing is changed in
 * these cases.
 */
export async function loadRecoveryArchive(
  stateDir: string,
  options: LoadOptions = {},
): Promise<LoadOutcome> {
  // Fails on a mistyped path before the lock creates a file there.
  await readOfflineMembers(stateDir);
  return withOfflineLock(stateDir, async () => {
    await rejectMisnamedFiles(stateDir);
    const completed = await completeInterrupted(stateDir);
    const waiting = await pendingArchiveStatus(stateDir);
    if (waiting === 'own') return { status: 'unchanged' };
    if (waiting === 'none') {
      if (completed !== undefined) return { status: 'resumed' };
      const reason = `${path.join(stateDir, RECOVERY_ARCHIVE)} does not exist. Copy it from the member on which you ran microctl cluster edit.`;
      throw badRequest(reason);
    }
    const { plan, backup, discarded } = await prepareLoad(stateDir, currentDate(), options);
    await runSteps(loadSteps(stateDir, plan));
    return { status: 'loaded', backup, discarded };
  });
}
