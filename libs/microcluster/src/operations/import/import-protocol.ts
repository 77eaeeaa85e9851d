/** The paths and response schemas of the import endpoints (protocol.md, "Imports"). */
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
  /** One sentence for each object that was created, skipped or replaced, and for each generated column that changed. */
  notes: z.array(z.string()),
});

/** The result of importing a SQL script. */
export type ImportedSql = z.output<typeof importedSqlSchema>;
/** The result of importing a SQLite database. */
export type ImportedDatabase = z.output<typeof importedDatabaseSchema>;

/** Options for running an import in the daemon. */
export interface ImportRun {
  readonly signal: AbortSignal;
  /** Called with the number of completed statements or rows, and the total. */
  readonly onProgress?: (done: number, total: number) => void;
  /** Called before the last commit, when the file is no longer needed. */
  readonly onRead?: () => Promise<void>;
}
