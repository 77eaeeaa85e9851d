/** At startup, rolls back a bootstrap or join that a shutdown or a crash interrupted (protocol.md, "State directory"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { HookRunner } from '../hooks/hook-runner.js';
import { runCleanupHook } from '../join/cleanup-hook.js';
import {
  initializationJournal,
  InitializationProgress,
  type InitializationRecord,
} from '../join/initialization-journal.js';
import { putBackKeys, settleKeys, undoInitialization } from '../join/undo-initialization.js';
import { withdraw } from '../join/withdraw.js';
import type { Rollback } from '../member/daemon.js';
import { isInitialized } from './is-initialized.js';
import { reopenForRollback, type RestartDeps } from './restart.js';

/** The timeout for withdrawing an interrupted join, in milliseconds. */
const WITHDRAWAL_TIMEOUT_MS = 15_000;

interface UndoDeps extends RestartDeps {
  readonly hooks: Pick<HookRunner, 'run'>;
}

/**
 * The operation was never acknowledged, so it can be rolled back and retried.
 *
 * @returns `undefined` if none was interrupted
 */
export async function findInterrupted(deps: UndoDeps): Promise<Rollback | undefined> {
  const { state, identity, trust, logger } = deps;
  const record = await initializationJournal.pending(state.path);
  if (record === undefined) {
    // The wipe deletes the journal before the operator's keys are restored, so a crash may have left that step undone.
    if (!(await isInitialized(state))) await putBackKeys(deps);
    await settleKeys(deps);
    return undefined;
  }
  const { operation, name, address = '', hasDatabase, cleanupAttempts } = record;
  logger.warn({ event: 'interrupted-initialisation-undone', operation, name });
  // If the journal does not say, look for the result of the step that follows `preInit`.
  const isAccepted = record.isAccepted ?? trust.list().length > 0;
  return {
    async cleanUp(signal) {
      if (!isAccepted) return;
      if (name !== '') identity.name = name;
      identity.address = address;
      if (hasDatabase === true && cleanupAttempts > 0) await openToHook(deps, signal);
      await runCleanupHook(deps, new InitializationProgress(state.path, record), signal);
    },
    async forget() {
      if (operation === 'join') await withdrawInterrupted(deps, record);
      await undoInitialization(deps);
    },
  };
}

/**
 * Lets the hook delete the application's rows. If the cluster is unreachable or has removed this member, the hook runs
 * without a database.
 */
async function openToHook(deps: UndoDeps, signal: AbortSignal): Promise<void> {
  const { args, lifecycle, logger } = deps;
  try {
    await reopenForRollback(deps, anySignal(signal, timeLimit(args.timeouts.request)));
    lifecycle.transition({ type: 'opened-to-hooks' });
  } catch (error) {
    signal.throwIfAborted();
    logger.warn({ event: 'rollback-without-database', error });
  }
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
