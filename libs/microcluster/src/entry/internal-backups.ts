/** `@microcluster/nest/internal/backups`: for `@microcluster/cli`. It can change in any release. */
export { saveStoredBackup } from '../operations/backup/backup-source.js';
export { verifySource } from '../operations/backup/backup-tools.js';
export type { DaemonOption } from '../operations/backup/daemon-backups.js';
export { createIdentityFile } from '../operations/backup/identity-file.js';
export { listStoredBackups } from '../operations/backup/stored-backups.js';
export * from '../protocol/cluster-backups.js';
export {
  hasS3Credentials,
  parseS3Location,
  s3EndpointOf,
  s3RegionOf,
} from '../settings/s3-settings.js';
