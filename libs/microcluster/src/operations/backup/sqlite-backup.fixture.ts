/** Test support: tampers with a backup as an attacker would. */
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import type { SqlEngine } from '@microcluster/dqlite';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import type { AnyConnection } from '../../database/sql/any-connection.js';
import type { BackupHeader } from './backup-format.js';
import { openFileDatabase } from './file-database.js';
import { sealBackup, verifySqliteBackup } from './sqlite-backup.js';

/** Runs `work` on the backup's database, then appends a valid header and checksum again. */
export async function alterBackup(
  file: string,
  engine: SqlEngine['name'],
  work: (connection: AnyConnection) => Promise<void>,
  changes: Partial<Pick<BackupHeader, 'exact'>> = {},
): Promise<void> {
  const header = { ...(await verifySqliteBackup(file, file)), ...changes };
  await removeTrailer(file);
  const { connection, close } = await openFileDatabase(engine, file, 'write');
  try {
    await work(connection);
  } finally {
    await close();
  }
  await writeStreamAtomic(file, sealBackup(createReadStream(file), header), 0o600);
}

/** Truncates the file to the page count in the SQLite header. */
async function removeTrailer(file: string): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    const { buffer } = await handle.read(Buffer.alloc(100), 0, 100, 0);
    await handle.truncate(buffer.readUInt16BE(16) * buffer.readUInt32BE(28));
  } finally {
    await handle.close();
  }
}
