/** The paths and replies of the import endpoints (protocol.md, "Imports"). */
import { z } from 'zod';

export const IMPORTS_PATH = '/core/control/imports';
export const SQL_IMPORT_PATH = '/core/control/imports/sql';
export const DATABASE_IMPORT_PATH = '/core/control/imports/database';

/** The files of a SQLite database, in the order in which the request body contains them. */
export const DATABASE_FILES = [
  { parameter: 'database', suffix: '' },
  { parameter: 'wal', suffix: '-wal' },
  { parameter: 'journal', suffix: '-journal' },
] as const;

export const runningImportsSchema = z.array(
  z.object({ id: z.string(), done: z.number(), total: z.number() }),
);

export const importedSqlSchema = z.object({
  statements: z.number(),
  /** Rows that the statements inserted, updated or deleted. */
  rows: z.number(),
  /** How many statements returned rows, which an import discards. */
  discarded: z.number(),
});

export const importedDatabaseSchema = z.object({
  tables: z.number(),
  rows: z.number(),
  /** One sentence for each thing that was created, skipped or replaced. */
  notes: z.array(z.string()),
});

/** What the import of a SQL script has done. */
export type ImportedSql = z.output<typeof importedSqlSchema>;
/** What the import of a SQLite database has done. */
export type ImportedDatabase = z.output<typeof importedDatabaseSchema>;

/** How an import runs in the daemon. */
export interface ImportRun {
  readonly signal: AbortSignal;
  /** Called with the statements or rows that are done, and their total. */
  readonly onProgress?: (done: number, total: number) => void;
}
