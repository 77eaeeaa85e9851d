/** Test support: writes version 1 backups, as earlier releases did. */
import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import type { SqlEngine } from '@microcluster/dqlite';
import { readContents } from '../../../database/copy/read-contents.js';
import { cellLiteralSql, quoteName } from '../../../database/sql/sql-literals.js';
import { tableShape } from '../../../database/sql/table-shape.js';
import type { BackupHeader } from '../backup-format.js';
import type { BackupLine } from './text-backup.js';

export type TextHeader = Omit<BackupHeader, 'format' | 'version'>;

/** The bytes of a backup with these lines. */
export function textBackup(header: TextHeader, lines: readonly BackupLine[]): Buffer {
  const values = [{ format: 'microcluster-backup', version: 1, ...header }, ...lines];
  const text = values.map((value) => `${JSON.stringify(value)}\n`).join('');
  const sha256 = createHash('sha256').update(text).digest('hex');
  return gzipSync(`${text}${JSON.stringify({ kind: 'end', sha256 })}\n`);
}

/** Writes the database's contents, followed by the lines in `more`. */
export async function writeTextBackup(
  file: string,
  engine: SqlEngine,
  header: TextHeader,
  more: readonly BackupLine[] = [],
): Promise<void> {
  const lines: BackupLine[] = [];
  const connection = await engine.acquire();
  try {
    for await (const record of readContents(connection, {})) {
      if (record.kind !== 'object') continue;
      lines.push(record);
      if (record.type === 'table') lines.push(await rowsOf(record.table));
    }
    lines.push(await rowsOf('sqlite_sequence'));
  } finally {
    await connection.release();
  }
  await writeFile(file, textBackup(header, [...lines, ...more]));

  async function rowsOf(table: string): Promise<BackupLine> {
    const columns = (await tableShape(connection, table, {})).columns.map(({ name }) => name);
    const cells = columns.map((column, at) => `${cellLiteralSql(column)} AS c${at}`);
    const { rows } = await connection.run(`SELECT ${cells.join()} FROM ${quoteName(table)}`);
    return { kind: 'rows', table, columns, rows: rows.map((row) => row.map(String)) };
  }
}
