/** Writes a backup file atomically, with mode 0600 if the file system has modes, and only if it passes verification. */
import { realpath, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { moveFile, writeStreamToTemporary } from '@microcluster/dqlite/internal/atomic-file';
import { errorMessage, stringProperty } from '../../errors/causes.js';
import { explain } from '../../errors/hints.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { PROBLEMS } from '../../errors/problems.js';
import type { BackupHeader } from './backup-format.js';
import { isBackup, verifyBackup } from './verify-backup.js';

/**
 * Writes `bytes` to a temporary file, verifies it, and renames it to `file`. An existing file is replaced only if it is
 * empty or a backup.
 *
 * @param signal aborts before `file` is replaced; the caller is responsible for aborting `bytes`
 * @returns the backup's header
 * @throws MicroclusterError if the bytes are not a valid backup; `FAILED` if the file cannot be written
 */
export async function writeBackupFile(
  file: string,
  bytes: Readable,
  signal?: AbortSignal,
): Promise<BackupHeader> {
  let target: string;
  let temporary: string;
  try {
    await requireReplaceable(file);
    // Write to a link's target, so that the link keeps pointing to the newest backup on the intended disk.
    target = await realpath(file).catch(() => file);
    temporary = await writeStreamToTemporary(target, bytes, 0o600, 'any');
  } catch (cause) {
    bytes.destroy();
    throw cannotWrite(file, cause);
  }
  try {
    const header = await verifyBackup(temporary, 'The file that was just written', signal);
    signal?.throwIfAborted();
    await moveFile(temporary, target, 'any').catch((cause: unknown) => {
      throw cannotWrite(file, cause);
    });
    return header;
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

function cannotWrite(file: string, cause: unknown): MicroclusterError {
  // The drivers report an invalid name with different codes.
  const hasInvalidName =
    stringProperty(cause, 'syscall') === 'rename' && /["*:<>?\\|]/.test(path.basename(file));
  const advice = hasInvalidName ? `; ${explain(PROBLEMS.BACKUP_NAME_INVALID)}` : '';
  const reason = `The backup ${file} cannot be written: ${errorMessage(cause)}${advice}`;
  return new MicroclusterError('FAILED', { reason }, { cause });
}

/** The final rename would replace anything at the path, even a device such as `/dev/null`. */
async function requireReplaceable(file: string): Promise<void> {
  const status = await stat(file).catch(() => undefined);
  if (status === undefined) return;
  if (status.isDirectory()) throw new Error('it is a directory; specify a file name');
  if (!status.isFile()) {
    throw new Error('it is a pipe or device; write to a regular file, and copy that afterwards');
  }
  if (status.size === 0 || (await isBackup(file))) return;
  throw new Error('a file with this name exists and is not a backup; choose another name');
}
