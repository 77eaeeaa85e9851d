/** The state of a member's scheduled backups, as its endpoints report it. It contains no credentials. */
import { z } from 'zod';
import { timeSchema } from './scalars.js';

/** One destination, as this member last saw it. */
export const backupStatusSchema = z.object({
  /** `automatic`, `directory` or `s3`. */
  destination: z.string(),
  /** The directory, or the URL. The URL ends with the cluster's ID once the member has read that. */
  location: z.string(),
  /** When the newest stored backup was taken. */
  newest: timeSchema.optional(),
  /** Present if the destination is on another machine. */
  off_site: z.boolean().optional(),
  /** Why the last attempt failed. Absent after a success. */
  failure: z.string().optional(),
  /** The failed attempts since the daemon started. */
  failures: z.number(),
});
export type BackupStatus = z.output<typeof backupStatusSchema>;

/** The endpoint from which `microctl` takes its defaults. */
export const BACKUP_SETTINGS_PATH = '/core/control/backups';

/** Where the daemon stores its scheduled backups. */
export const backupSettingsSchema = z.object({
  /** The path of the automatic backups, unless they are off. */
  automatic: z.string().optional(),
  directory: z.string().optional(),
  s3: z
    .object({
      url: z.string(),
      endpoint: z.string().optional(),
      addressing_style: z.string().optional(),
      region: z.string(),
      credentials_file: z.string().optional(),
    })
    .optional(),
  /** The state of each destination. */
  status: z.array(backupStatusSchema),
});
export type DaemonBackupSettings = z.output<typeof backupSettingsSchema>;

/** The progress of `GET /core/control/backup?id=`. */
export const backupDownloadSchema = z.object({
  /** `copying` while the member reads the database. `sent` means that the last byte has left the daemon. */
  state: z.enum(['copying', 'sending', 'sent', 'failed']),
  /** In bytes. */
  sent: z.number(),
  /** In bytes. It is `null` while it is not known, and approximate while sending. */
  total: z.number().nullable(),
  error: z.string().nullable(),
});
export type BackupDownload = z.output<typeof backupDownloadSchema>;
