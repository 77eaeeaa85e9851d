/** Verifies backups of any format version, without opening a database. */
import { createReadStream } from 'node:fs';
import type { BackupHeader } from './backup-format.js';
import { isSqliteBackup, readSqliteHeader, verifySqliteBackup } from './sqlite-backup.js';
import { readTextBackup } from './legacy/text-backup.js';

/**
 * Reads the whole backup and verifies its checksum.
 *
 * @param source how error messages refer to the file
 * @throws MicroclusterError `BAD_REQUEST` if it is corrupt, truncated or not a backup; a system error if it cannot be
 * read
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

/** Whether the file has a backup header. Does not verify the rest. */
export async function isBackup(file: string): Promise<boolean> {
  try {
    if (await isSqliteBackup(file)) await readSqliteHeader(file);
    else await (await readTextBackup(createReadStream(file), file)).records.return();
    return true;
  } catch {
    return false;
  }
}
