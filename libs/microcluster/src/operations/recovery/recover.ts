/** Recovery after the loss of a majority, on the one member whose data the cluster goes on with (protocol.md, "Recovery"). */
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/timers';
import { recordedEngine } from '../../database/engine/recorded-engine.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { generateLostMemberCertificate } from '../../state/trust/lost-member.js';
import { backUpDatabase } from './archives.js';
import { completeInterrupted, stepsOf } from './at-start.js';
import { checkEdit } from './check-edit.js';
import { rejectRunningMembers } from './running-members.js';
import type { DqliteMember } from './member-records.js';
import { readOfflineMembers } from './offline-members.js';
import { runSteps, writePlan, type LostMember, type RecoveryPlan } from './plan.js';
import { requireData } from './require-data.js';
import { readLocalNodeId, removeLeftovers } from './rewrite.js';
import { withOfflineLock } from './offline-lock.js';
import { RECOVERY_ARCHIVE, pendingArchiveStatus } from './pending-archive.js';

/** What a recovery leaves for the operator. */
export interface RecoveryOutcome {
  /** The archive that every other member needs, at the same place in its state directory, before any is started. */
  readonly tarball: string;
  /** The database directory as it was before. */
  readonly backup: string;
}

export interface RecoveryOptions {
  /**
   * Names of members that are lost for good. Nobody trusts them any more, so that those that come back all the same
   * cannot outvote the others with what they remember.
   */
  readonly lost?: readonly string[];
  /** Gives up while nothing has been changed yet; the rewrite itself is carried through. */
  readonly signal?: AbortSignal;
  /** How long all members together are asked whether they are running, milliseconds. Default 10,000. */
  readonly contactLimitMs?: number;
}

/**
 * Gives the cluster a new list of members: the same ones, at other addresses or with other roles. The daemon
 * must be stopped here and on all of them. A recovery that an earlier call began is completed first.
 *
 * @param members the list of {@link readOfflineMembers}, edited
 * @throws MicroclusterError with the text of the protocol; nothing has changed then. Once the rewrite
 *   has begun, whatever interrupts it, the next start or call completes it.
 */
export async function recoverFromQuorumLoss(
  stateDir: string,
  members: readonly DqliteMember[],
  options: RecoveryOptions = {},
): Promise<RecoveryOutcome> {
  // Reads only, so that a mistyped path is not made into a state directory by the lock.
  await readOfflineMembers(stateDir);
  return withOfflineLock(stateDir, async () => {
    await rejectEmbeddedEngine(stateDir);
    await completeInterrupted(stateDir);
    const current = await readOfflineMembers(stateDir);
    const edited = checkEdit(current, members);
    const lost = await resolveLostMembers(
      edited,
      await readLocalNodeId(stateDir),
      options.lost ?? [],
    );
    await requireData(path.join(stateDir, 'database'));
    await rejectPendingArchive(stateDir);
    await rejectRunningMembers(
      stateDir,
      [...current, ...edited],
      options.signal,
      options.contactLimitMs,
    );
    options.signal?.throwIfAborted();
    await removeLeftovers(stateDir);
    const plan: RecoveryPlan = {
      kind: 'rewrite',
      self: await requireLocalNodeId(stateDir),
      members: edited,
      lost,
    };
    const backup = await backUpDatabase(stateDir, currentDate());
    await writePlan(stateDir, plan);
    await runSteps(stepsOf(stateDir, plan));
    return { tarball: path.join(stateDir, RECOVERY_ARCHIVE), backup };
  });
}

/** @throws MicroclusterError `BAD_REQUEST` when one is not among the members, or is this one */
async function resolveLostMembers(
  members: readonly DqliteMember[],
  self: bigint | undefined,
  names: readonly string[],
): Promise<readonly LostMember[]> {
  for (const name of names) {
    const member = members.find((one) => one.name === name);
    if (member !== undefined && member.id !== self) continue;
    const reason =
      member === undefined
        ? `There is no member "${name}"; the members are ${members.map((one) => one.name).join(', ')}`
        : `"${name}" is the member that you are on, with whose data the cluster is to go on; name only those that are lost`;
    throw new MicroclusterError('BAD_REQUEST', { reason });
  }
  return Promise.all(
    names.map(async (name) => ({ name, certificate: await generateLostMemberCertificate(name) })),
  );
}

async function requireLocalNodeId(stateDir: string): Promise<bigint> {
  const id = await readLocalNodeId(stateDir);
  if (id !== undefined) return id;
  throw new MicroclusterError('STATE_FILE_UNREADABLE', {
    file: path.join(stateDir, 'database', 'info.yaml'),
    reason: 'it is missing; restore it from a backup, it says which member this is',
  });
}

/** The archive of another member would be lost, and with it the newer data, perhaps. */
async function rejectPendingArchive(stateDir: string): Promise<void> {
  if ((await pendingArchiveStatus(stateDir)) !== 'foreign') return;
  const reason = `${path.join(stateDir, RECOVERY_ARCHIVE)} waits to be loaded at the next start, and would be written over; start the daemon to load it, or delete it to recover from this member instead`;
  throw new MicroclusterError('CONFLICT', { reason });
}

async function rejectEmbeddedEngine(stateDir: string): Promise<void> {
  if ((await recordedEngine(path.join(stateDir, 'database'))) !== 'sqlite') return;
  throw new MicroclusterError('ENGINE_HAS_NO_PEERS', {});
}
