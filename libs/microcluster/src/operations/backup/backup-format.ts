/** What backups of all versions have in common: a header, and a last line with a checksum. */
import { z } from 'zod';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** What a backup says of itself. */
export const headerSchema = z.object({
  format: z.literal('microcluster-backup'),
  /** 1: lines of JSON; 2: a SQLite database. */
  version: z.literal([1, 2], { error: 'it was made by a newer release' }),
  /** When the state was read, RFC 3339. */
  created: z.string(),
  /** The application's version. */
  application: z.string(),
  /** Name of the member that made it. */
  member: z.string(),
  /** How many schema updates the database has. */
  schema: z.object({ internal: z.int().min(0), external: z.int().min(0) }),
  /** The application's first schema update, where that is a migration: no other application has it. */
  firstUpdate: z.string().optional(),
  /** Whether it has the rowids, `user_version` and `application_id` of the database. Older backups do not. */
  exact: z.boolean().optional(),
});
export type BackupHeader = z.output<typeof headerSchema>;

/** The last line of a backup. */
export const endSchema = z.object({
  kind: z.literal('end'),
  /** SHA-256 of all bytes before this line, lower-case hex. */
  sha256: z.string(),
});

/** The error for a file that is none, is damaged or was cut off. @param source names it */
export function invalidBackupError(source: string, cause: unknown): MicroclusterError {
  if (cause instanceof MicroclusterError) return cause;
  const detail = errorMessage(cause);
  const reason = `${source} is no intact backup: ${detail}; use another one`;
  return new MicroclusterError('BAD_REQUEST', { reason }, { cause });
}
