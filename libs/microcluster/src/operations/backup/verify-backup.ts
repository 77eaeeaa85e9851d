/** Checks backups of all versions, without any database. */
import { createReadStream } from 'node:fs';
import type { BackupHeader } from './backup-format.js';
import { isSqliteBackup, readSqliteHeader, verifySqliteBackup } from './sqlite-backup.js';
import { readTextBackup } from './legacy/text-backup.js';

/**
 * Reads a backup from its first byte to its last.
 *
 * @param source names it in errors
 * @throws MicroclusterError `BAD_REQUEST` when it is none, is damaged or was cut off; an error of the system when it
 *   cannot be read
 */
export async function verifyBackup(
  file: string,
  source: string,
  signal?: AbortSignal,
): Promise<BackupHeader> {
  if (await isSqliteBackup(file)) return verifySqliteBackup(file, source, signal);
  const { header, records } = await readTextBackup(
    createReadStream(file, signal && { signal }),
    source,
  );
  for await (const _record of records);
  return header;
}

/** Whether the file is a backup, of which only what it says of itself is read. */
export async function isBackup(file: string): Promise<boolean> {
  try {
    if (await isSqliteBackup(file)) await readSqliteHeader(file);
    else await (await readTextBackup(createReadStream(file), file)).records.return();
    return true;
  } catch {
    return false;
  }
}
