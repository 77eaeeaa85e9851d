/** What all backup format versions share: a header, and a last line with a checksum. */
import { z } from 'zod';
import { storedFeatureSchema } from '../../database/tables/features-table.js';
import { errorMessage } from '../../errors/causes.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';

/** A backup's metadata. */
export const headerSchema = z.object({
  format: z.literal('microcluster-backup'),
  /** The format version: 1 is JSON Lines, and 2 is a SQLite database. */
  version: z.literal([1, 2], { error: 'it was created by a newer release' }),
  /** When the database was read, in RFC 3339 format. */
  created: z.string(),
  /** The application's version. */
  application: z.string(),
  /** The name of the member that took the backup. */
  member: z.string(),
  /** The number of migrations applied to the database. */
  schema: z.object({ internal: z.int().min(0), external: z.int().min(0) }),
  /** The name of the application's first migration, if that name is stable. Older backups name no other. */
  firstUpdate: z.string().optional(),
  /** Whether the backup preserves rowids, `user_version` and `application_id`. Older backups do not. */
  exact: z.boolean().optional(),
  /** The features that have tables in the database, and its epoch. Both are absent if it has never had a feature. */
  features: z.array(storedFeatureSchema).optional(),
  epoch: z.int().min(0).max(9e9).optional(),
});
export type BackupHeader = z.output<typeof headerSchema>;

/** The last line of a backup. */
export const endSchema = z.object({
  kind: z.literal('end'),
  /** SHA-256 of all bytes before this line, lower-case hex. */
  sha256: z.string(),
});

/** The error for a file that is corrupt, truncated or not a backup. @param source how the message refers to the file */
export function invalidBackupError(source: string, cause: unknown): MicroclusterError {
  if (cause instanceof MicroclusterError) return cause;
  const detail = errorMessage(cause);
  const reason = `${source} is not a valid backup: ${detail}; use another one`;
  return badRequest(reason, { cause });
}
