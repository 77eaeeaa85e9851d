/** Opens the daemon's private copy of the database that is imported. */
import { isDqliteError, type SqlEngine } from '@microcluster/dqlite';
import type { SchemaObject } from '../../database/copy/contents.js';
import { findDamage } from '../../database/copy/find-damage.js';
import { schemaObjects } from '../../database/copy/read-contents.js';
import type { AnyConnection, CallOptions } from '../../database/sql/any-connection.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { openFileDatabase, type FileDatabase } from '../backup/file-database.js';
import { isSqliteBackup as startsAsSqliteDatabase } from '../backup/sqlite-backup.js';
import { makeReadable } from './readable-copy.js';
import { sqliteReason } from './sqlite-reason.js';

export interface SourceDatabase extends FileDatabase {
  /** As the file's application has defined it. The connection may use other collations. */
  readonly schema: readonly SchemaObject[];
}

/**
 * Opens `file` for writing, so that SQLite applies its write-ahead log or rolls back its journal.
 *
 * @throws InvalidValueError if it is not an intact SQLite database in UTF-8
 */
export async function openSourceDatabase(
  engine: SqlEngine['name'],
  file: string,
  limits: CallOptions,
): Promise<SourceDatabase> {
  if (!(await startsAsSqliteDatabase(file))) {
    throw new InvalidValueError(
      'The file is not a SQLite database. Unpack or decrypt it first. To run a SQL script, use "microctl sql --transaction - < FILE".',
    );
  }
  let opened: FileDatabase | undefined;
  try {
    opened = await openFileDatabase(engine, file, 'write');
    const { connection } = opened;
    const schema = await schemaObjects(connection, limits);
    await makeReadable(connection, schema, limits, () => requireReadable(connection, limits));
    return { ...opened, schema };
  } catch (error) {
    await opened?.close();
    throw isDqliteError(error, 'SQL') ? unreadable(sqliteReason(error), error) : error;
  }
}

async function requireReadable(connection: AnyConnection, limits: CallOptions): Promise<void> {
  const damage = await findDamage(connection, limits);
  if (damage !== undefined) throw unreadable(damage);
  // Text values are copied as bytes, so the encodings must match.
  const encoding = String((await connection.run('PRAGMA encoding', [], limits)).rows[0]?.[0]);
  if (encoding === 'UTF-8') return;
  throw new InvalidValueError(
    `The database is encoded in ${encoding}. Convert it to UTF-8 first: sqlite3 FILE ".dump --preserve-rowids" | sqlite3 NEW_FILE`,
  );
}

function unreadable(reason: string, cause?: unknown): InvalidValueError {
  return new InvalidValueError(
    `Cannot read the database: ${reason}. Check the file with: sqlite3 FILE "PRAGMA integrity_check"`,
    { cause },
  );
}
