/** The replies to a restore and to its preview. */
import { z } from 'zod';

/** Describes a restore without changing anything. */
export const RESTORE_PREVIEW_PATH = '/core/control/restore-preview';

/** Describes what a restore does with the rows of absent members. */
const orphanedRows = z.array(z.string());

export const restorePreviewSchema = z.object({
  /** The tables that a restore would drop, and that the backup lacks. */
  dropped_tables: z.array(z.string()),
  /** From the backup's header, which a client cannot read in an encrypted or stored backup. */
  created: z.string(),
  member: z.string(),
  application: z.string(),
  orphaned_rows: orphanedRows,
  /** What features say about the restore, as complete sentences. */
  notices: z.array(z.string()),
});
export type RestorePreviewReply = z.output<typeof restorePreviewSchema>;

/** The result of a restore. The response also has the fields of the backup's header. */
export const restoreReplySchema = z.object({
  tables: z.number(),
  rows: z.number(),
  /** The backup of the data from before the restore. `null` if automatic backups are off, or if it failed. */
  undo_location: z.string().nullable(),
  undo_failure: z.string().nullable(),
  orphaned_rows: orphanedRows,
  /** The members that keep what their application has loaded until an operator restarts them. */
  restart_members: z.array(z.string()),
});
export type RestoreReply = z.output<typeof restoreReplySchema>;

/** Tells a member about a restore, so that it need not wait for its next check. Go members respond with 404. */
export const RESTORE_NOTICE_PATH = '/core/internal/restore-notice';

export const restoreNoticeSchema = z.object({ id: z.string() });
export const restoreNoticeReplySchema = z.object({ needs_manual_restart: z.boolean() });

/** Why a member's application may still use data that a restore has replaced. */
export const pendingRestoreSchema = z.object({
  /** Absent if the process has started after the restore. */
  restart: z.enum(['manual', 'automatic']).optional(),
  /** What the automatic restart waits for. */
  obstacle: z.string().optional(),
  hook_failed: z.boolean(),
});
export type PendingRestore = z.output<typeof pendingRestoreSchema>;
