/** Undoes, when the process starts again, a bootstrap or join that a crash cut short (protocol.md, "State directory"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { LoggerService } from '@nestjs/common';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { interruptedInitialisation, type InitialisationNote } from '../join/initialisation-note.js';
import { putBackKeys, settleKeys, undoInitialisation } from '../join/undo-initialisation.js';
import { withdraw } from '../join/withdraw.js';
import type { ForgetDeps } from '../member/forget-member.js';
import { isInitialised } from './holds-member.js';

/** How long a start may wait for the cluster to forget an interrupted join, milliseconds. */
const WITHDRAWAL_LIMIT = 15_000;

interface UndoDeps extends ForgetDeps {
  readonly args: ParsedDaemonArgs;
  readonly logger: LoggerService;
}

/** It was never acknowledged; afterwards it can simply be repeated. Does nothing where none was cut short. */
export async function undoInterrupted(deps: UndoDeps): Promise<void> {
  const { state, logger } = deps;
  const interrupted = await interruptedInitialisation(state.path);
  if (interrupted === undefined) {
    // The wipe takes the note with it, and the keys that were found come back after that.
    if (!(await isInitialised(state))) await putBackKeys(deps);
    return settleKeys(deps);
  }
  const { operation, name } = interrupted;
  logger.warn({ event: 'interrupted-initialisation-undone', operation, name });
  if (operation === 'join') await withdrawInterrupted(deps, interrupted);
  await undoInitialisation(deps);
}

/** A joiner that the cluster may have admitted says that it is not coming; else the leader reaps it after a while. */
async function withdrawInterrupted(
  deps: UndoDeps,
  { name, asked }: InitialisationNote,
): Promise<void> {
  const { identity, trust } = deps;
  const certificates = new Map<string, string>();
  for (const address of asked?.addresses ?? []) certificates.set(address, asked?.certificate ?? '');
  if (identity.hasCluster) {
    for (const { address } of trust.list()) certificates.set(address, identity.cluster.certificate);
  }
  certificates.delete(trust.byName(name)?.address ?? '');
  const addressees = [...certificates].map(([address, certificate]) => ({ address, certificate }));
  if (addressees.length === 0) return;
  await withdraw(deps, addressees, name, timeLimit(WITHDRAWAL_LIMIT));
}
