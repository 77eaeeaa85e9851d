/** Opens a standalone SQLite file, to write or read a backup. */
import { constants } from 'node:fs';
import { copyFile, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { SqliteFile } from '@microcluster/dqlite/internal';
import type { AnyConnection } from '../../database/sql/any-connection.js';

export interface FileDatabase {
  readonly connection: AnyConnection;
  /** Idempotent. */
  close(): Promise<void>;
}

/**
 * Opens or creates a file with the engine's own SQLite library. That library is always available, and it accepts every
 * schema that the engine accepts.
 */
export async function openFileDatabase(
  engine: SqlEngine['name'],
  file: string,
  mode: 'write' | 'read',
): Promise<FileDatabase> {
  if (engine === 'dqlite') {
    const connection = SqliteFile.open(file, mode);
    // Turn off durability, because the file is discarded after a crash.
    const settings = mode === 'write' ? ['journal_mode = OFF', 'synchronous = OFF'] : [];
    for (const setting of settings) await connection.run(`PRAGMA ${setting}`);
    return { connection, close: () => connection.release() };
  }
  if (mode === 'write') {
    const { connection, close } = await openEmbedded(file);
    let closing: Promise<void> | undefined;
    return { connection, close: () => (closing ??= close().then(() => clearWalMode(file))) };
  }
  // The embedded engine writes to any file that it opens, so read a copy.
  const directory = await mkdtemp(path.join(tmpdir(), 'backup-'));
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    const copy = path.join(directory, 'copy');
    await copyFile(file, copy, constants.COPYFILE_FICLONE);
    const { connection, close } = await openEmbedded(copy);
    return { connection, close: () => close().finally(remove) };
  } catch (error) {
    await remove();
    throw error;
  }
}

async function openEmbedded(file: string): Promise<FileDatabase> {
  const engine = new SqliteEngine({ file });
  await engine.open();
  try {
    const connection = await engine.acquire({ write: true });
    const close = async () => {
      await connection.release();
      await engine.close();
    };
    return { connection, close };
  } catch (error) {
    await engine.close();
    throw error;
  }
}

/**
 * Resets header bytes 18 and 19 from WAL mode. Otherwise any program that opens the backup creates a WAL file next to
 * it.
 */
async function clearWalMode(file: string): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    await handle.write(Buffer.from([1, 1]), 0, 2, 18);
  } finally {
    await handle.close();
  }
}
