/** At startup, rolls back a bootstrap or join that a crash interrupted (protocol.md, "State directory"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EventLogger } from '../../errors/log-events.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import {
  initializationJournal,
  type InitializationRecord,
} from '../join/initialization-journal.js';
import { putBackKeys, settleKeys, undoInitialization } from '../join/undo-initialization.js';
import { withdraw } from '../join/withdraw.js';
import type { ForgetDeps } from '../member/forget-member.js';
import { isInitialized } from './is-initialized.js';

/** The timeout for withdrawing an interrupted join, in milliseconds. */
const WITHDRAWAL_TIMEOUT_MS = 15_000;

interface UndoDeps extends ForgetDeps {
  readonly args: ParsedDaemonArgs;
  readonly logger: EventLogger;
}

/** The operation was never acknowledged, so it can be rolled back and retried. Does nothing if none was interrupted. */
export async function undoInterrupted(deps: UndoDeps): Promise<void> {
  const { state, logger } = deps;
  const interrupted = await initializationJournal.pending(state.path);
  if (interrupted === undefined) {
    // The wipe deletes the journal before the operator's keys are restored, so a crash may have left that step undone.
    if (!(await isInitialized(state))) await putBackKeys(deps);
    return settleKeys(deps);
  }
  const { operation, name } = interrupted;
  logger.warn({ event: 'interrupted-initialisation-undone', operation, name });
  if (operation === 'join') await withdrawInterrupted(deps, interrupted);
  await undoInitialization(deps);
}

/** Withdraws a join that the cluster may have admitted. If that fails, the leader eventually removes the joiner. */
async function withdrawInterrupted(
  deps: UndoDeps,
  { name, asked }: InitializationRecord,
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
  await withdraw(deps, addressees, name, timeLimit(WITHDRAWAL_TIMEOUT_MS));
}
