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
      'SELECT count(*) AS files, coalesce(sum(size), 0) AS bytes FROM cluster_files',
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
