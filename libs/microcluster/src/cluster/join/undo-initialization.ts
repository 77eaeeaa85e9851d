/**
 * Cleans up the state directory after a bootstrap or join: rolls it back, or settles the backups of the operator's
 * keys.
 */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';
import {
  backUpOperatorFiles,
  restoreOperatorKeys,
  finishOperatorKeyBackup,
} from '../../state/certificates/operator-keys.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { forgetMember, type ForgetDeps } from '../member/forget-member.js';
import { initializationJournal } from './initialization-journal.js';

/**
 * Returns the daemon to the uninitialized state, and restores the key pairs and other files that the operator provided.
 */
export async function undoInitialization(deps: ForgetDeps): Promise<void> {
  const { state } = deps;
  await backUpOperatorFiles(state.path);
  await forgetMember(deps);
  await putBackKeys(deps);
  await initializationJournal.end(state.path);
  await finishOperatorKeyBackup(state.path, currentDate());
}

/** Restores the key pairs that the operator provided, if any, to an uninitialized daemon. */
export async function putBackKeys({
  state,
  identity,
}: Pick<ForgetDeps, 'state' | 'identity'>): Promise<void> {
  identity.server = (await restoreOperatorKeys(state.path)) ?? identity.server;
}

/** Logs where the operator's replaced key pairs are kept. A failure here is no reason to roll back a member. */
export async function settleKeys({
  state,
  logger,
}: {
  readonly state: Pick<StateDirectory, 'path'>;
  readonly logger: EventLogger;
}): Promise<void> {
  try {
    const keptIn = await finishOperatorKeyBackup(state.path, currentDate());
    if (keptIn !== undefined) logger.warn({ event: 'key-files-replaced', keptIn });
  } catch (error) {
    logger.warn({ event: 'key-files-not-settled', error });
  }
}
