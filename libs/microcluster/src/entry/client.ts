/** `@microcluster/nest/client`: a typed client for a daemon. Importing it loads neither Nest nor a database. */
export { Microcluster, type InitialiseOptions } from '../microcluster.js';
export { MicroclusterControl, type CallOptions, type Diagnosis } from '../microcluster-control.js';
export { RemoteMicrocluster } from '../remote-microcluster.js';
export type { ClientTarget } from '../client/client-target.js';
export type { ManagementTarget } from '../client/management-endpoint.js';
export { readManagementTarget, type ManagementTargetFiles } from '../client/management-files.js';
export { untilReady, type WaitOptions } from '../client/until-ready.js';
export {
  isClientError,
  MicroclusterClientError,
  type ClientErrorCode,
  type PeerKind,
} from '../errors/client-error.js';
export { minimumTlsVersion, type MemberTarget, type SocketTarget } from '../client/endpoint.js';
export {
  NOTIFIER_USER_AGENT,
  type HttpMethod,
  type RawReply,
  type RequestOptions,
} from '../client/exchange.js';
export type { WebSocketOptions } from '../client/web-socket.js';
export {
  MicroclusterClient,
  type BodyOptions,
  type MicroclusterClientOptions,
  type RemoteHooks,
  type RestartOptions,
} from '../client/microcluster-client.js';
export type { FollowEventsOptions } from '../client/event-stream.js';
export { fetchPeerCertificate } from '../client/fetch-certificate.js';
export type {
  ClusterEvent,
  ClusterEventOf,
  ClusterEventType,
  EventGap,
  StreamedEvent,
} from '../protocol/cluster-events.js';
export type {
  ClusterMember,
  ClusterMemberLocal,
  CompactionReply,
  Control,
  DaemonConfig,
  DaemonConfigPatch,
  HeartbeatInfo,
  LeaderReply,
  RemovalReply,
  Server,
  ServerConfigs,
  SkippedStep,
  SqlBatch,
  SqlDump,
  SqlResult,
  TokenRecord,
  TokenRequest,
  TokenResponse,
  VerificationReply,
  WireKeyPair,
} from '../protocol/schemas.js';
export type {
  ApiToken,
  ApiTokenRequest,
  CreatedApiToken,
  DownloadTicket,
  HandOver,
  Login,
  LoginLink,
  LoginLinkRequest,
  Session,
  SessionRevocation,
} from '../protocol/credentials.js';
export type { InstalledCertificate, ServerCertificate } from '../protocol/server-certificates.js';
export type { ChangedPassword, User } from '../protocol/users.js';
export type { CommandGroup, CommandResult } from '../protocol/commands.js';
export type { AdmissionsReply } from '../protocol/formation.js';
export type { SqlPreview, StatementPreview, ValuePreview } from '../protocol/sql-preview.js';
export type { CollectOptions } from '../operations/doctor/collect.js';
export type { MemberEngine } from '../operations/doctor/check-database-processes.js';
export type { Check, Finding, Fix, Severity } from '../operations/doctor/finding.js';
export type { MemberRemovalPlan, RemovalPlan } from '../operations/doctor/removal-plan.js';
export type {
  ConsoleAction,
  ConsoleRepair,
  DoctorReport,
  MemberStatus,
  Overview,
  OverviewMember,
  OverviewQuorum,
  OverviewReleases,
  OverviewSchema,
  OverviewUpgrade,
  OverviewVirtualAddress,
  Problem,
  ProblemFix,
} from '../protocol/overview.js';
export type { SetupState, SetupStatus } from '../protocol/setup.js';
export type { Rollout, UpdateFailure, UpdatePlan, UpdateStatus } from '../protocol/updates.js';
export type { ClusterVirtualAddress } from '../protocol/virtual-address.js';
export type { LoadOptions } from '../operations/recovery/load.js';
export type { LoadOutcome } from '../operations/recovery/load-archive.js';
export type { MemberLogPosition } from '../operations/recovery/log-position.js';
export type { NewerData } from '../operations/recovery/newer-data.js';
export type { DqliteMember } from '../operations/recovery/member-records.js';
export type { RecoveryOptions, RecoveryOutcome } from '../operations/recovery/recover.js';
export type { BackupHeader } from '../operations/backup/backup-format.js';
export type {
  RestoredBackup,
  RestoreOptions,
  RestorePreview,
  VerifiedBackup,
} from '../operations/backup/backup-client.js';
export type { BackupSourceOptions } from '../operations/backup/backup-source.js';
export { listBackups, verifyStoredBackup } from '../operations/backup/backup-tools.js';
export type { StorageOptions, StoredBackup } from '../operations/backup/stored-backups.js';
export type { MissingItem } from '../operations/support/archive-contents.js';
export type { SupportArchive } from '../operations/support/write-support-archive.js';
export type { AuditEntry, AuditList, AuditPage } from '../protocol/audit.js';
export type { BackupDownload, DaemonBackupSettings } from '../protocol/backup-status.js';
export type {
  BackupHead,
  BackupReason,
  BackupSettingsChange,
  ClusterBackup,
  ClusterBackups,
  ClusterBackupSettings,
  S3DestinationChange,
} from '../protocol/cluster-backups.js';
export type { RestorePreviewReply, RestoreReply } from '../protocol/restore.js';
export type { S3Connection, S3Credentials } from '../settings/s3-options.js';
export type {
  ImportDatabaseOptions,
  ImportOptions,
  ImportProgress,
  ImportSqlOptions,
} from '../operations/import/import-client.js';
export type { ImportedDatabase, ImportedSql } from '../operations/import/import-protocol.js';
