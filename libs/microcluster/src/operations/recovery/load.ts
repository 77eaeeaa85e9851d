/** The steps by which a member loads the recovered member's data (protocol.md, "Recovery"). */
import { randomUUID } from 'node:crypto';
import { copyFile, readdir, readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { removeFileDurably, syncDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { DirectoryLock, NodeDirectory } from '@microcluster/dqlite/internal';
import { errorMessage } from '../../errors/causes.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { isPresent } from '../../state/file-presence.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { moveDatabaseInto } from '../../state/database-directory.js';
import { withScratchDirectory } from '../../state/wipe.js';
import { backUpDatabase, digestOfContents, syncFile, unpackDatabase } from './archives.js';
import { checkEdit } from './check-edit.js';
import { parseMembers, type RecoveredMember } from './member-records.js';
import { findNewerData, newerDataError, type NewerData } from './newer-data.js';
import {
  distrustLostMembers,
  dropMemberTablePatch,
  fenceKeptMembers,
  writeLocalAddress,
  writeTrustedMembers,
} from './local-records.js';
import { recoveryJournal, type RecoveryPlan, type RecoveryStep } from './plan.js';
import { readLocalNodeId } from './rewrite.js';
import { recordArchiveDigest, RECOVERY_ARCHIVE } from './pending-archive.js';

/** Where the archive is unpacked. */
const STAGING = STATE_LAYOUT.recoveryStaging.name;

/** Options for loading a recovery archive. */
export interface LoadOptions {
  /** Load the archive even if this member has data that it lacks. The backup keeps that data. Default `false`. */
  readonly discardNewerData?: boolean;
  /** Aborts the load if it has not changed anything yet. After that point, the load runs to completion. */
  readonly signal?: AbortSignal;
}

/** A load that has passed its checks. */
export interface PreparedLoad {
  readonly plan: RecoveryPlan;
  /** The backup of the database that the plan replaces. */
  readonly backup: string;
  readonly discarded: NewerData | undefined;
}

/**
 * Validates and unpacks the archive, backs up the current database, and writes the plan. The member's state does not
 * change until the plan runs.
 *
 * @throws MicroclusterError if the archive is corrupt, is from another cluster, or lacks data that this member has
 */
export async function prepareLoad(
  stateDir: string,
  now: Date,
  options: LoadOptions = {},
): Promise<PreparedLoad> {
  const prepared = await unpackForLoad(stateDir, now, options);
  // Keep the unpacked data even if this fails, because the plan may have reached the disk.
  await recoveryJournal.begin(stateDir, prepared.plan);
  return prepared;
}

async function unpackForLoad(
  stateDir: string,
  now: Date,
  { discardNewerData = false, signal }: LoadOptions,
): Promise<PreparedLoad> {
  const staging = path.join(stateDir, STAGING);
  await unpackDatabase(path.join(stateDir, RECOVERY_ARCHIVE), staging);
  try {
    const members = await readList(path.join(staging, 'recovery.yaml'));
    const self = await readLocalNodeId(stateDir);
    const local = members.find(({ id }) => id === self);
    if (local === undefined) {
      const reason =
        'Missing local cluster member in incoming recovery.yaml; remove ' +
        `${path.join(stateDir, RECOVERY_ARCHIVE)}, or replace it with the archive from this member's cluster`;
      throw badRequest(reason);
    }
    const known = await new NodeDirectory(path.join(stateDir, 'database')).readServers();
    if (known !== undefined && !isSameCluster(known, members, local.id)) {
      const reason =
        `${RECOVERY_ARCHIVE} is from another cluster, because it lists none of this member's peers; remove ` +
        `${path.join(stateDir, RECOVERY_ARCHIVE)}, or replace it with the archive from this member's cluster`;
      throw badRequest(reason);
    }
    const newer = await findNewerData(stateDir, staging);
    if (newer !== undefined && !discardNewerData) throw newerDataError(stateDir, local.name, newer);
    const archive = await digestOfContents(path.join(stateDir, RECOVERY_ARCHIVE));
    signal?.throwIfAborted();
    await new NodeDirectory(staging).writeInfo(local);
    await removeFileDurably(path.join(staging, 'recovery.yaml'));
    const backup = await backUpDatabase(stateDir, now);
    return { plan: { kind: 'load', self: local.id, members, archive }, backup, discarded: newer };
  } catch (error) {
    await rm(staging, { recursive: true, force: true });
    throw error;
  }
}

/** The first member of every cluster has the same ID, so only a match on another member's ID is evidence. */
function isSameCluster(
  known: readonly { readonly id: bigint }[],
  members: readonly { readonly id: bigint }[],
  self: bigint,
): boolean {
  return members.some(({ id }) => id !== self && known.some((node) => node.id === id));
}

/** The steps of a `load`. The plan and the unpacked data must already be durable. */
export function loadSteps(
  stateDir: string,
  { self, members, archive }: RecoveryPlan,
): readonly RecoveryStep[] {
  const database = path.join(stateDir, 'database');
  const staging = path.join(stateDir, STAGING);
  return [
    { name: 'replace the database', run: () => replaceDatabase(stateDir, staging, database) },
    {
      name: 'change the address in daemon.yaml',
      async run() {
        const local = members.find(({ id }) => id === self);
        if (local !== undefined) await writeLocalAddress(stateDir, local);
      },
    },
    {
      name: 'change the addresses in the trust store',
      run: () => writeTrustedMembers(stateDir, members),
    },
    {
      name: 'drop the member table changes of a superseded recovery',
      run: () => dropMemberTablePatch(stateDir),
    },
    { name: 'stop trusting the lost members', run: () => distrustLostMembers(stateDir) },
    { name: 'fence the other members', run: () => fenceKeptMembers(stateDir, self, members) },
    {
      name: 'remove the archive',
      async run() {
        const file = path.join(stateDir, RECOVERY_ARCHIVE);
        if (!(await isPresent(file))) return;
        // Keep a different archive, which the operator may have copied here after an interruption. It is loaded next.
        if (archive !== undefined && archive !== (await digestOfContents(file))) return;
        await recordArchiveDigest(stateDir, file);
        await removeFileDurably(file);
      },
    },
    { name: 'remove the plan', run: () => recoveryJournal.end(stateDir) },
  ];
}

/** Replaces the database with the unpacked directory. Does nothing if that has already happened. */
async function replaceDatabase(stateDir: string, staging: string, database: string): Promise<void> {
  if (!(await isPresent(staging))) return;
  if (await isPresent(database)) {
    // Take the lock, so that a database process that is still exiting cannot write to the new files.
    const lock = DirectoryLock.acquire(database);
    try {
      await withScratchDirectory(stateDir, randomUUID(), async (scratch) => {
        await rm(await moveDatabaseInto(database, scratch), { recursive: true, force: true });
      });
    } finally {
      lock.release();
    }
  }
  if (await isPresent(database)) {
    // The database is on another disk, so copy the files. An interrupted copy restarts from the beginning.
    for (const name of await readdir(staging)) {
      await copyFile(path.join(staging, name), path.join(database, name));
      await syncFile(path.join(database, name));
    }
    await syncDirectory(database);
    await rm(staging, { recursive: true, force: true });
  } else await rename(staging, database);
  await syncDirectory(stateDir);
}

async function readList(file: string): Promise<RecoveredMember[]> {
  try {
    const members = parseMembers(await readFile(file, 'utf8'), 'recovery.yaml');
    return checkEdit(members, members);
  } catch (cause) {
    const reason = errorMessage(cause);
    throw new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason }, { cause });
  }
}
