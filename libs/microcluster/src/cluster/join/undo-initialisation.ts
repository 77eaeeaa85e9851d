/** The ends of a bootstrap or join on this machine's disk: as if it had never been, or without what was kept in case. */
import { currentDate } from '@microcluster/dqlite/timers';
import type { LoggerService } from '@nestjs/common';
import {
  keepFoundFiles,
  putBackFoundKeys,
  settleFoundKeys,
} from '../../state/certificates/found-keys.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { forgetMember, type ForgetDeps } from '../member/forget-member.js';
import { endInitialisation } from './initialisation-note.js';

/** Makes it an uninitialised daemon again, with the key pairs and other files that somebody had put there. */
export async function undoInitialisation(deps: ForgetDeps): Promise<void> {
  const { state } = deps;
  await keepFoundFiles(state.path);
  await forgetMember(deps);
  await putBackKeys(deps);
  await endInitialisation(state.path);
  await settleFoundKeys(state.path, currentDate());
}

/** Gives an uninitialised daemon the key pairs back that somebody had put there; does nothing where there were none. */
export async function putBackKeys({
  state,
  identity,
}: Pick<ForgetDeps, 'state' | 'identity'>): Promise<void> {
  identity.server = (await putBackFoundKeys(state.path)) ?? identity.server;
}

/** Says where the key pairs are that were found and replaced; what goes wrong with them is no reason to undo a member. */
export async function settleKeys({
  state,
  logger,
}: {
  readonly state: Pick<StateDirectory, 'path'>;
  readonly logger: LoggerService;
}): Promise<void> {
  try {
    const keptIn = await settleFoundKeys(state.path, currentDate());
    if (keptIn !== undefined) logger.warn({ event: 'key-files-replaced', keptIn });
  } catch (error) {
    logger.warn({ event: 'key-files-not-settled', error });
  }
}
