/** Writing a backup to a file: private, as a whole or not at all, and only when it reads back intact. */
import { realpath, rm, stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { moveFile, writeStreamToTemporary } from '@microcluster/dqlite/internal/atomic-file';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { BackupHeader } from './backup-format.js';
import { isBackup, verifyBackup } from './verify-backup.js';

/**
 * Writes `bytes` beside `file`, reads them back, and puts them in its place. What is there already is replaced only where
 * it is empty or a backup.
 *
 * @param signal ends it while `file` is still as it was; whoever makes `bytes` ends those
 * @returns what the backup says of itself
 * @throws MicroclusterError when the bytes are no intact backup, `FAILED` naming the file when it cannot be written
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
    // A link goes on leading to the newest backup, on the disk that it was made for.
    target = await realpath(file).catch(() => file);
    temporary = await writeStreamToTemporary(target, bytes, 0o600);
  } catch (cause) {
    bytes.destroy();
    const detail = errorMessage(cause);
    const reason = `The backup ${file} cannot be written: ${detail}`;
    throw new MicroclusterError('FAILED', { reason }, { cause });
  }
  try {
    const header = await verifyBackup(temporary, 'What was written', signal);
    signal?.throwIfAborted();
    await moveFile(temporary, target);
    return header;
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

/** A file takes the place of what is there, and would do so with a device such as `/dev/null`. */
async function requireReplaceable(file: string): Promise<void> {
  const status = await stat(file).catch(() => undefined);
  if (status === undefined) return;
  if (status.isDirectory()) throw new Error('it is a directory; name a file in it');
  if (!status.isFile()) {
    throw new Error('it is a pipe or device; write to a file, and pass that on when it is there');
  }
  if (status.size === 0 || (await isBackup(file))) return;
  throw new Error('a file of this name is there, and is no backup; choose another name');
}
