/** Backs up a stopped member. A temporary node without network access reads a copy of the member's data. */
import { randomUUID } from 'node:crypto';
import { cp, readdir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import {
  DqliteProcess,
  rewriteMembership,
  SqliteEngine,
  type SqlEngine,
} from '@microcluster/dqlite';
import { NodeDirectory } from '@microcluster/dqlite/internal';
import { isMoveCommitted, moveToDqlite } from '../../database/engine/move-to-dqlite.js';
import { engineFile } from '../../database/engine/recorded-engine.js';
import { openStandaloneNode } from '../../database/engine/standalone-node.js';
import { EMBEDDED_FILE, requireEmbeddedFile } from '../../database/engine/sqlite-runtime.js';
import { findTemporarySpace, NODE_BYTES } from '../../database/engine/temporary-space.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { readDaemonConfigFile } from '../../state/daemon-config.js';
import { isDatabaseFile } from '../../state/database-directory.js';
import { withScratchDirectory } from '../../state/wipe.js';
import { completeInterrupted } from '../recovery/at-start.js';
import { requireData, spareHasNoDataError } from '../recovery/require-data.js';
import { withOfflineLock } from '../recovery/offline-lock.js';
import type { BackupHeader } from './backup-format.js';
import { takeBackup } from './take-backup.js';
import { writeBackupFile } from './write-backup-file.js';

/** Files that would tie the copy to the original node, or prevent it from starting. */
const EXCLUDED_FILES = new Set(['node.lock', 'join', 'removed', 'recovering']);

/**
 * Backs up the database of a stopped member. Entries at the end of its Raft log are included even if a quorum had not
 * acknowledged them.
 *
 * @param application the application version to record in the header
 * @param signal aborts the backup, but not in the middle of copying a file or of completing an interrupted recovery
 * @returns the backup's header
 * @throws MicroclusterError if the daemon is running, or the directory does not belong to a member
 */
export async function takeOfflineBackup(
  stateDir: string,
  file: string,
  application: string,
  signal: AbortSignal,
): Promise<BackupHeader> {
  const config = await readDaemonConfigFile(path.join(stateDir, 'daemon.yaml'));
  if (config === undefined) {
    const reason = `No member's database in "${stateDir}": check the path, or run microctl init first`;
    throw badRequest(reason);
  }
  return withOfflineLock(stateDir, async () => {
    await completeInterrupted(stateDir);
    await requireLocalData(path.join(stateDir, 'database'));
    // Resolve a link first. Copying the link itself would make the membership rewrite change the original.
    const original = await realpath(path.join(stateDir, 'database'));
    // No running database needs a reserve of disk space.
    const space = { stateDir, backupDir: path.dirname(file), minimumFreeBytes: 0 };
    const root = await findTemporarySpace(space, (await copiedBytes(original)) + NODE_BYTES);
    return await withScratchDirectory(root, randomUUID(), async (scratch) => {
      const copy = path.join(scratch, 'database');
      await cp(original, copy, {
        recursive: true,
        filter: (from) => {
          signal.throwIfAborted();
          return from === original || isCopied(path.basename(from));
        },
      });
      const opened = await openCopy(copy, config.address, signal);
      try {
        const source = {
          ...space,
          stateDir: scratch,
          sql: opened.sql,
          application,
          member: config.name,
        };
        return await writeBackupFile(file, await takeBackup(source, signal), signal);
      } finally {
        await opened.close();
      }
    });
  });
}

function isCopied(name: string): boolean {
  return !EXCLUDED_FILES.has(name) && isDatabaseFile(name);
}

async function copiedBytes(directory: string): Promise<number> {
  const names = (await readdir(directory)).filter(isCopied);
  const files = await Promise.all(names.map((name) => stat(path.join(directory, name))));
  return files.reduce((sum, { size }) => sum + size, 0);
}

interface OpenCopy {
  readonly sql: SqlEngine;
  close(): Promise<void>;
}

/** Rejects a spare, which has either no data or stale data from a previous role. */
async function requireLocalData(database: string): Promise<void> {
  if ((await engineFile.read(database)) === 'sqlite') {
    if (!(await isMoveCommitted(database))) requireEmbeddedFile(database);
    return;
  }
  const files = new NodeDirectory(database);
  const [local, members] = [await files.readInfo(), await files.readServers()];
  if (members?.find(({ id }) => id === local?.id)?.role === 'spare')
    throw spareHasNoDataError(database);
  await requireData(database);
}

async function openCopy(
  directory: string,
  address: string,
  signal: AbortSignal,
): Promise<OpenCopy> {
  const isEmbedded = (await engineFile.read(directory)) === 'sqlite';
  // An interrupted move to dqlite may already have renamed the embedded database.
  if (isEmbedded && (await isMoveCommitted(directory))) {
    await moveToDqlite({ directory, address, signal });
  } else if (isEmbedded) {
    const sql = new SqliteEngine({ file: path.join(directory, EMBEDDED_FILE) });
    await sql.open();
    return { sql, close: () => sql.close() };
  }
  const local = await new NodeDirectory(directory).readInfo();
  if (local === undefined) {
    const file = path.join(directory, 'info.yaml');
    const reason = 'it is missing, and the member cannot be identified without it';
    throw new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason });
  }
  await rewriteMembership({
    directory,
    host: new DqliteProcess(),
    members: [{ ...local, role: 'voter' }],
  });
  return openStandaloneNode(directory, local.address, signal);
}
