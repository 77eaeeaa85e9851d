/** The routes with which an administrator manages the cluster's backups. No response contains an access key. */
import { z } from 'zod';

/** GET shows the settings that the cluster stores, and PATCH changes them. */
export const CLUSTER_BACKUP_SETTINGS_PATH = '/core/control/backups/settings';
/** POST tests an S3 destination. */
export const BACKUP_TEST_PATH = '/core/control/backups/test';
/** GET lists the backups of all members and of S3, and POST takes one. */
export const STORED_BACKUPS_PATH = '/core/control/backups/stored';
/** GET downloads the backup `?location=` as it is stored. */
export const BACKUP_FILE_PATH = '/core/control/backups/file';
/** GET returns the first bytes of the backup `?location=`, from which a client derives the file key. */
export const BACKUP_HEAD_PATH = '/core/control/backups/head';
/**
 * The request header with the age file key of an encrypted backup, in hexadecimal digits. It decrypts only that backup,
 * so the private key never reaches a member.
 */
export const BACKUP_KEY_HEADER = 'x-microcluster-backup-key';
/** A backup on a member has the location `member://MEMBER/FILE`. */
export const MEMBER_SCHEME = 'member://';

export const BACKUP_REASONS = ['scheduled', 'manual', 'migration', 'restore', 'update'] as const;
/** Why a backup was taken. One with `migration` or `restore` has the data from before that operation. */
export type BackupReason = (typeof BACKUP_REASONS)[number];

const s3Destination = {
  /** `s3://BUCKET/PREFIX` */
  url: z.string().max(1_024),
  /** Absent for Amazon S3. */
  endpoint: z.string().max(1_024).optional(),
  region: z.string().optional(),
  /** `path` or `virtual`. */
  addressing_style: z.string().optional(),
};
export const s3DestinationSchema = z.object(s3Destination);

const s3ChangeSchema = z.strictObject({
  ...s3Destination,
  /** Omit both parts to keep the stored access key. That is possible only while the endpoint stays the same. */
  access_key_id: z.string().max(1_024).optional(),
  secret_access_key: z.string().max(1_024).optional(),
});
export type S3DestinationChange = z.output<typeof s3ChangeSchema>;

/** An absent field stays as it is, and `null` restores its default. */
export const backupSettingsChangeSchema = z.strictObject({
  time: z.string().nullish(),
  time_zone: z.string().nullish(),
  keep: z.number().nullish(),
  recipients: z.array(z.string()).max(16).optional(),
  s3: s3ChangeSchema.nullish(),
});
export type BackupSettingsChange = z.output<typeof backupSettingsChangeSchema>;

export const clusterBackupSettingsSchema = z.object({
  /** The time of day as `HH:MM`. With `null`, a backup is due a day after the previous one. */
  time: z.string().nullable(),
  /** An IANA time zone, such as `Europe/Berlin`. */
  time_zone: z.string(),
  /** How many scheduled backups each destination keeps. */
  keep: z.number(),
  /** The age public keys. They encrypt the backups in S3 and in a member's own directory. */
  recipients: z.array(z.string()),
  s3: s3DestinationSchema.nullable(),
  /** The options and variables of the members that take precedence over these settings. */
  overrides: z.array(
    z.object({
      member: z.string(),
      /** `time`, `keep`, `recipients`, `s3`, `directory` or `automatic`, or `unknown` if the member has not reported. */
      setting: z.string(),
      /** A sentence for the administrator, which names the member, the option and its value. */
      description: z.string(),
    }),
  ),
});
export type ClusterBackupSettings = z.output<typeof clusterBackupSettingsSchema>;

/** Without `s3`, the member tests the destination that it uses. */
export const backupTestSchema = z.strictObject({ s3: s3ChangeSchema.optional() });

export const clusterBackupSchema = z.object({
  /** `member://MEMBER/FILE`, or an `s3://` URL. */
  location: z.string(),
  /** `automatic` for the state directory, `directory` for a member's own directory, or `s3`. */
  destination: z.string(),
  /** The member that stores it. `null` in S3. */
  member: z.string().nullable(),
  /** Its path on that member. `null` in S3. */
  path: z.string().nullable(),
  /** When it was taken, in RFC 3339 format. */
  time: z.string(),
  /** A {@link BackupReason}. */
  reason: z.string(),
  /** In bytes. */
  size: z.number(),
  encrypted: z.boolean(),
  /** The ID of the cluster (in S3) or of the member that took it. */
  owner: z.string(),
  /** Whether another cluster, such as a lost one, has stored it under the same S3 prefix. */
  other_cluster: z.boolean(),
});
export type ClusterBackup = z.output<typeof clusterBackupSchema>;

export const clusterBackupsSchema = z.object({
  /** Newest first. */
  backups: z.array(clusterBackupSchema),
  /** A sentence for each member or destination that could not be listed, or could not store the backup. */
  failures: z.array(z.string()),
  /** Whether the serving member could not list one of its own destinations, as opposed to another member's. */
  own_failed: z.boolean().optional(),
});
export type ClusterBackups = z.output<typeof clusterBackupsSchema>;

/** The first 64 KiB of a backup. */
export const backupHeadSchema = z.object({ base64: z.string() });
export type BackupHead = z.output<typeof backupHeadSchema>;
