/** The replies to a restore and to its preview. */
import { z } from 'zod';

/** Describes a restore without changing anything. */
export const RESTORE_PREVIEW_PATH = '/core/control/restore-preview';

/** Describes what a restore does with the rows of absent members. */
const orphanedRows = z.array(z.string());

export const restorePreviewSchema = z.object({
  /** The tables that a restore would drop, and that the backup lacks. */
  dropped_tables: z.array(z.string()),
  orphaned_rows: orphanedRows,
});
export type RestorePreviewReply = z.output<typeof restorePreviewSchema>;

/** The result of a restore. The response also has the fields of the backup's header. */
export const restoreReplySchema = z.object({
  tables: z.number(),
  rows: z.number(),
  orphaned_rows: orphanedRows,
});
