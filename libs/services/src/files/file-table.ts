/** The file store's tables. */
import type { SchemaUpdate } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import type { EntityManager } from 'typeorm';
import { NOW, ServiceDatabase } from '../common/service-database.js';

/** Part of the stored format: it maps a byte offset to a chunk. */
export const CHUNK_BYTES = 256 * 1024;

export interface FileInfo {
  readonly key: string;
  /** In bytes. */
  readonly size: number;
  readonly contentType: string;
  /** The SHA-256 of the content, in hexadecimal. */
  readonly sha256: string;
  readonly updatedAt: Date;
}

export interface FileUsage {
  readonly files: number;
  readonly bytes: number;
}

export const createFiles: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE cluster_files (
  id           INTEGER PRIMARY KEY,
  key          TEXT    NOT NULL UNIQUE,
  size         INTEGER NOT NULL,
  content_type TEXT    NOT NULL,
  sha256       TEXT    NOT NULL,
  updated_at   INTEGER NOT NULL
)`);
  // Summing the sizes reads only this index.
  await sql.execute('CREATE INDEX cluster_files_size ON cluster_files (size)');
  await sql.execute(`CREATE TABLE cluster_file_chunks (
  file_id INTEGER NOT NULL REFERENCES cluster_files (id) ON DELETE CASCADE,
  number  INTEGER NOT NULL,
  data    BLOB    NOT NULL,
  PRIMARY KEY (file_id, number)
)`);
};

/**
 * One row for each counted file, and one without a `file_id` for the totals. An `expand()` migration cannot add a
 * trigger to `cluster_files` that writes elsewhere, but the foreign key also subtracts what an older release deletes.
 */
export const createFileUsage: SchemaUpdate = async (sql) => {
  await sql.execute(`CREATE TABLE cluster_file_usage (
  file_id INTEGER UNIQUE REFERENCES cluster_files (id) ON DELETE CASCADE,
  files   INTEGER,
  bytes   INTEGER
)`);
  await sql.execute(`INSERT INTO cluster_file_usage (file_id, files, bytes)
  SELECT NULL, count(*), coalesce(sum(size), 0) FROM cluster_files UNION ALL SELECT id, 1, size FROM cluster_files`);
  await sql.execute(`CREATE TRIGGER cluster_file_usage_add AFTER INSERT ON cluster_file_usage BEGIN
  UPDATE cluster_file_usage SET files = files + new.files, bytes = bytes + new.bytes WHERE file_id IS NULL;
END`);
  await sql.execute(`CREATE TRIGGER cluster_file_usage_subtract AFTER DELETE ON cluster_file_usage BEGIN
  UPDATE cluster_file_usage SET files = files - old.files, bytes = bytes - old.bytes WHERE file_id IS NULL;
END`);
};

/** The files that the totals lack, such as those of an older release. A new id is greater than all existing ones. */
const UNCOUNTED = `SELECT id, 1 AS files, size AS bytes FROM cluster_files
  WHERE id > coalesce((SELECT max(file_id) FROM cluster_file_usage), 0)`;

const COLUMNS = 'key, size, content_type AS contentType, sha256, updated_at AS updatedAt';

type FileRow = Omit<FileInfo, 'updatedAt'> & { readonly updatedAt: number };

@Injectable()
export class FileTable {
  constructor(private readonly database: ServiceDatabase) {}

  async stat(key: string, manager?: EntityManager): Promise<FileInfo | undefined> {
    const [row] = await this.database.query<FileRow>(
      `SELECT ${COLUMNS} FROM cluster_files WHERE key = ?`,
      [key],
      manager,
    );
    return row && toFileInfo(row);
  }

  /** One statement reads the file and a range of its chunks, so they belong to the same version. */
  async read(
    key: string,
    first: number,
    last: number,
  ): Promise<{ info: FileInfo; chunks: Buffer[] } | undefined> {
    const rows = await this.database.query<FileRow & { data: Buffer | null }>(
      `SELECT ${COLUMNS}, data FROM cluster_files
         LEFT JOIN cluster_file_chunks ON file_id = id AND number BETWEEN ? AND ?
         WHERE key = ? ORDER BY number`,
      [first, last, key],
    );
    const [row] = rows;
    return (
      row && { info: toFileInfo(row), chunks: rows.map(({ data }) => data).filter(Buffer.isBuffer) }
    );
  }

  async list(prefix: string, after: string, limit: number): Promise<FileInfo[]> {
    // No UTF-8 text contains the byte FF, so every key with the prefix sorts below the upper bound.
    const rows = await this.database.query<FileRow>(
      `SELECT ${COLUMNS} FROM cluster_files WHERE key >= max(?, ?) AND key < ? || CAST(x'FF' AS TEXT) AND key <> ?
         ORDER BY key LIMIT ?`,
      [prefix, after, prefix, after, limit],
    );
    return rows.map(toFileInfo);
  }

  async usage(manager?: EntityManager): Promise<FileUsage> {
    const [row] = await this.database.query<FileUsage>(
      `SELECT sum(files) AS files, sum(bytes) AS bytes
         FROM (${UNCOUNTED} UNION ALL SELECT NULL, files, bytes FROM cluster_file_usage WHERE file_id IS NULL)`,
      [],
      manager,
    );
    return row ?? { files: 0, bytes: 0 };
  }

  /** Call this in a transaction, after deleting any file with the same key. */
  async insert(
    file: Omit<FileInfo, 'updatedAt'>,
    chunks: readonly Buffer[],
    manager: EntityManager,
  ): Promise<void> {
    const { rowId } = await this.database.execute(
      `INSERT INTO cluster_files (key, size, content_type, sha256, updated_at) VALUES (?, ?, ?, ?, ${NOW})`,
      [file.key, file.size, file.contentType, file.sha256],
      manager,
    );
    await this.database.execute(
      `INSERT INTO cluster_file_usage (file_id, files, bytes) ${UNCOUNTED}`,
      [],
      manager,
    );
    for (const [number, data] of chunks.entries()) {
      await this.database.execute(
        'INSERT INTO cluster_file_chunks (file_id, number, data) VALUES (?, ?, ?)',
        [rowId, number, data],
        manager,
      );
    }
  }

  async delete(key: string, manager?: EntityManager): Promise<boolean> {
    const { affected } = await this.database.execute(
      'DELETE FROM cluster_files WHERE key = ?',
      [key],
      manager,
    );
    return affected > 0;
  }
}

function toFileInfo({ key, size, contentType, sha256, updatedAt }: FileRow): FileInfo {
  return { key, size, contentType, sha256, updatedAt: new Date(updatedAt) };
}
