/** A SQLite database in a file of its own, with which a backup is written and read. */
import { constants } from 'node:fs';
import { copyFile, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { SqliteFile } from '@microcluster/dqlite/internal';
import type { AnyConnection } from '../../database/sql/any-connection.js';

/** A database in a file. */
export interface FileDatabase {
  readonly connection: AnyConnection;
  close(): Promise<void>;
}

/**
 * Opens a file, a new one if need be, by the SQLite that the engine itself has: so it takes each schema that the
 * engine takes, and there is no engine without it.
 */
export async function openFileDatabase(
  engine: SqlEngine['name'],
  file: string,
  mode: 'write' | 'read',
): Promise<FileDatabase> {
  if (engine === 'dqlite') {
    const connection = SqliteFile.open(file, mode);
    // Nobody looks at what a crash leaves of the file.
    const settings = mode === 'write' ? ['journal_mode = OFF', 'synchronous = OFF'] : [];
    for (const setting of settings) await connection.run(`PRAGMA ${setting}`);
    return { connection, close: () => connection.release() };
  }
  if (mode === 'write') {
    const { connection, close } = await openEmbedded(file);
    return { connection, close: () => close().then(() => clearWalMode(file)) };
  }
  // This engine writes to what it opens.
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

/** Else every program that opens the file would make a write-ahead log beside it: bytes 18 and 19 ask for one. */
async function clearWalMode(file: string): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    await handle.write(Buffer.from([1, 1]), 0, 2, 18);
  } finally {
    await handle.close();
  }
}
