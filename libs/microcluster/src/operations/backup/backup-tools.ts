/** Lists and verifies backups without a daemon or a state directory. The code is loaded with the first call. */
import type { VerifiedBackup } from './backup-client.js';
import type { BackupSourceOptions } from './backup-source.js';
import type { DaemonOption } from './daemon-backups.js';
import type { StorageOptions, StoredBackup } from './stored-backups.js';

/** Lists the scheduled backups in a directory or under an `s3://` URL, oldest first. */
export async function listBackups(
  location: string,
  options: StorageOptions = {},
): Promise<StoredBackup[]> {
  const { listStoredBackups } = await import('./stored-backups.js');
  return listStoredBackups(location, options);
}

/**
 * Verifies the backup at a path or an `s3://` URL by reading all of it.
 *
 * @throws MicroclusterError if it is not a backup or is corrupt; Error if it cannot be read or decrypted
 */
export function verifyStoredBackup(
  source: string,
  options: BackupSourceOptions = {},
): Promise<VerifiedBackup> {
  return verifySource(source, options);
}

/** Like {@link verifyStoredBackup}, and also for a backup that only a daemon can read. */
export async function verifySource(
  source: string,
  options: BackupSourceOptions & DaemonOption,
): Promise<VerifiedBackup> {
  const { withPlainBackup } = await import('./backup-source.js');
  const { checkBackup } = await import('./backup-client.js');
  return withPlainBackup(source, options, (backup) => checkBackup(backup, options.signal));
}
