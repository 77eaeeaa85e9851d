/** Recovers from quorum loss, on the member whose data the cluster keeps (protocol.md, "Recovery"). */
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { engineFile } from '../../database/engine/recorded-engine.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { DECLARATION, lostMarkFile } from '../../state/recovery-declaration.js';
import { generateLostMemberCertificate } from '../../state/trust/lost-member.js';
import { backUpDatabase } from './archives.js';
import { completeInterrupted, stepsOf } from './at-start.js';
import { checkEdit, checkVoters } from './check-edit.js';
import { checkDamage } from './damaged-data.js';
import { rejectRunningMembers } from './running-members.js';
import type { DqliteMember } from './member-records.js';
import { readOfflineMembers } from './offline-members.js';
import { runSteps, recoveryJournal, type LostMember, type RecoveryPlan } from './plan.js';
import { requireData } from './require-data.js';
import { readLocalNodeId, removeLeftovers } from './rewrite.js';
import { withOfflineLock } from './offline-lock.js';
import { RECOVERY_ARCHIVE, pendingArchiveStatus } from './pending-archive.js';

/** The files that a recovery creates for the operator. */
export interface RecoveryOutcome {
  /** The recovery archive. Copy it into every other member's state directory before you start any member. */
  readonly tarball: string;
  /** A backup of the database directory from before the recovery. */
  readonly backup: string;
}

export interface RecoveryOptions {
  /**
   * The names of members that are permanently lost. They are no longer trusted, and stop serving if they come back
   * and reach the recovered cluster. Without them, the voters cannot change.
   */
  readonly lost?: readonly string[];
  /**
   * If this member's files are damaged, continue with the log up to the damage, which can lose acknowledged writes.
   * Otherwise the call fails with `RECOVERY_SOURCE_DAMAGED`, which says what would be lost. Default `false`.
   */
  readonly discardDamagedData?: boolean;
  /** Aborts the recovery if it has not changed anything yet. Once the rewrite has begun, it runs to completion. */
  readonly signal?: AbortSignal;
  /** The timeout for checking that no member is running, in milliseconds. Default 10,000. */
  readonly contactLimitMs?: number;
  /** Called when all checks have passed, before the first change. */
  readonly onChecked?: () => void;
}

/**
 * Rewrites the cluster's member list with new addresses or roles. Members cannot be added or removed, and only a lost
 * voter can be demoted. The daemon must be stopped on every member. An interrupted earlier recovery is completed first.
 *
 * A member that runs behind a network partition goes undetected, and serves until the partition ends.
 *
 * @param members an edited copy of the list from {@link readOfflineMembers}
 * @throws MicroclusterError with the protocol's message if a check fails; nothing is changed in that case. If the
 * rewrite itself is interrupted, the next start or call completes it.
 */
export async function recoverFromQuorumLoss(
  stateDir: string,
  members: readonly DqliteMember[],
  options: RecoveryOptions = {},
): Promise<RecoveryOutcome> {
  // Fails on a mistyped path before the lock creates a file there.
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
    checkVoters(current, edited, options.lost ?? []);
    await requireOtherSideLost(stateDir, current, options.lost ?? []);
    const discardsDamage = checkDamage(stateDir, options.discardDamagedData === true);
    await requireData(path.join(stateDir, 'database'));
    await rejectPendingArchive(stateDir);
    await rejectRunningMembers(
      stateDir,
      [...current, ...edited],
      options.signal,
      options.contactLimitMs,
    );
    options.onChecked?.();
    options.signal?.throwIfAborted();
    await removeLeftovers(stateDir);
    const plan: RecoveryPlan = {
      kind: 'rewrite',
      self: await requireLocalNodeId(stateDir),
      members: edited,
      lost,
      ...(discardsDamage && { discardsDamage }),
    };
    const backup = await backUpDatabase(stateDir, currentDate());
    await recoveryJournal.begin(stateDir, plan);
    await runSteps(stepsOf(stateDir, plan));
    return { tarball: path.join(stateDir, RECOVERY_ARCHIVE), backup };
  });
}

/** @throws MicroclusterError `BAD_REQUEST` if a name is unknown or is this member's */
async function resolveLostMembers(
  members: readonly DqliteMember[],
  self: bigint | undefined,
  names: readonly string[],
): Promise<readonly LostMember[]> {
  for (const name of names) {
    const member = members.find((candidate) => candidate.name === name);
    if (member !== undefined && member.id !== self) continue;
    const reason =
      member === undefined
        ? `There is no member "${name}"; the members are ${members.map((candidate) => candidate.name).join(', ')}`
        : `"${name}" is the local member, whose data the cluster will keep; list only the members that are lost`;
    throw badRequest(reason);
  }
  return Promise.all(
    names.map(async (name) => ({ name, certificate: await generateLostMemberCertificate(name) })),
  );
}

/**
 * The side that has declared this member lost does not trust it, and could never be part of its cluster. A member that
 * the recovery has kept can also repeat that recovery.
 */
async function requireOtherSideLost(
  stateDir: string,
  members: readonly DqliteMember[],
  lost: readonly string[],
): Promise<void> {
  const mark = await lostMarkFile.read(path.join(stateDir, 'database'));
  if (mark === undefined) return;
  const ids = DECLARATION.read(mark.declaration)?.claims.lost ?? [];
  const declared = members.filter(({ id }) => ids.includes(String(id))).map(({ name }) => name);
  const choices = mark.isKept ? [declared, mark.otherSide] : [mark.otherSide];
  if (choices.some((choice) => choice.every((name) => lost.includes(name)))) return;
  const names = [...new Set([...(choices[0] ?? []), ...lost])].join(',');
  throw badRequest(
    `A recovery has continued the cluster without this member. To keep this member's data instead, run "microctl cluster edit --lost ${names}"`,
  );
}

async function requireLocalNodeId(stateDir: string): Promise<bigint> {
  const id = await readLocalNodeId(stateDir);
  if (id !== undefined) return id;
  throw new MicroclusterError('STATE_FILE_UNREADABLE', {
    file: path.join(stateDir, 'database', 'info.yaml'),
    reason:
      'it is missing, and the member cannot be identified without it; restore it from a backup',
  });
}

/** The recovery would overwrite another member's archive, which may contain newer data. */
async function rejectPendingArchive(stateDir: string): Promise<void> {
  if ((await pendingArchiveStatus(stateDir)) !== 'foreign') return;
  const reason =
    `${path.join(stateDir, RECOVERY_ARCHIVE)} has not been loaded yet, and this recovery would overwrite it; ` +
    'start the daemon to load it, or delete it to recover from this member instead';
  throw new MicroclusterError('CONFLICT', { reason });
}

async function rejectEmbeddedEngine(stateDir: string): Promise<void> {
  if ((await engineFile.read(path.join(stateDir, 'database'))) !== 'sqlite') return;
  throw new MicroclusterError('ENGINE_HAS_NO_PEERS', {});
}
