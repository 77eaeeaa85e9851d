/** The first step of the daemon's startup: completes an interrupted recovery, and loads a pending recovery archive. */
import path from 'node:path';
import { rejectLaterFormat } from '@microcluster/dqlite/internal';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { loadSteps, prepareLoad } from './load.js';
import {
  APPLIED_RECOVERY_ARCHIVE,
  RECOVERY_ARCHIVE,
  setAsideKnownArchive,
} from './pending-archive.js';
import { recoveryJournal, runSteps, type RecoveryPlan, type RecoveryStep } from './plan.js';
import { readLocalNodeId, rewriteSteps } from './rewrite.js';

/** Receives the log events of a recovery. A Nest logger satisfies this interface. */
export interface RecoveryLog {
  warn(message: unknown): void;
}

/** The steps that execute a plan. */
export function stepsOf(stateDir: string, plan: RecoveryPlan): readonly RecoveryStep[] {
  return plan.kind === 'rewrite' ? rewriteSteps(stateDir, plan) : loadSteps(stateDir, plan);
}

/**
 * Completes an interrupted recovery, if there is one. A start and every offline operation call this first, so it also
 * rejects the files that none of them may touch.
 *
 * @returns the completed plan
 * @throws MicroclusterError or DqliteError if a step fails; the next call retries it
 */
export async function completeInterrupted(stateDir: string): Promise<RecoveryPlan | undefined> {
  rejectLaterFormat(path.join(stateDir, 'database'));
  const plan = await recoveryJournal.pending(stateDir);
  if (plan !== undefined) await runSteps(stepsOf(stateDir, plan));
  return plan;
}

/**
 * Completes any interrupted recovery and loads any pending archive. The caller must hold the state directory's lock.
 *
 * @throws MicroclusterError if a pending archive cannot be loaded; the member's state is unchanged in that case
 */
export async function recoverAtStart(stateDir: string, log: RecoveryLog): Promise<void> {
  // The public type accepts any message. This one checks the event names.
  const logger: Pick<EventLogger, 'warn'> = log;
  const completed = await completeInterrupted(stateDir);
  if (completed !== undefined) logger.warn({ event: 'recovery-completed', kind: completed.kind });
  const waiting = await setAsideKnownArchive(stateDir);
  if (waiting === 'own')
    logger.warn({ event: 'recovery-archive-kept', file: APPLIED_RECOVERY_ARCHIVE });
  if (waiting !== 'foreign') return;
  if ((await readLocalNodeId(stateDir)) === undefined) {
    const reason =
      `The state directory ${stateDir} contains ${RECOVERY_ARCHIVE} but no member database to replace; remove ` +
      'the archive';
    throw badRequest(reason);
  }
  const { plan } = await prepareLoad(stateDir, currentDate());
  await runSteps(loadSteps(stateDir, plan));
  logger.warn({ event: 'recovery-loaded', members: plan.members.map(({ name }) => name) });
}
