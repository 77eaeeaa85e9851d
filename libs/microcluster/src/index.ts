/** `@microcluster/nest`: turns a NestJS application into a member of a highly available cluster. */
export { AccessHandler, type AccessCheck } from './http/access/access-handler.js';
export {
  AllowedBeforeInit,
  AllowedDuringOverload,
  AllowedDuringShutdown,
  AllowUntrusted,
  CoreApi,
  PreInit,
  ProxyTarget,
  RawResponse,
  Server,
  ServeUnix,
} from './http/access/decorators.js';
export { InitializedGuard, ListenerGuard, TrustGuard } from './http/access/guards.js';
export {
  CORE_LISTENER,
  MANAGEMENT_LISTENER,
  PRE_INIT_LISTENER,
  UNIX_LISTENER,
} from './http/access/listener-names.js';
export { callerOf, IsNotification, Listener, Peer } from './http/access/parameter-decorators.js';
export {
  requestContext,
  type RequestContext,
  type RequestPeer,
} from './http/access/request-context.js';
export type { ClusterTime } from './cluster/clock/decide-time.js';
export { ClusterState, type StatePaths } from './cluster/hooks/cluster-state.js';
export { Consistency } from './http/access/consistency.decorator.js';
export {
  MICROCLUSTER_ERRORS,
  type MicroclusterErrorCode,
  type MicroclusterErrorParameters,
} from './errors/catalog.js';
export { ConfigurationError } from './errors/expected-failure.js';
export { ERROR_REASONS, type ErrorReason } from './errors/reasons.js';
export {
  isMicroclusterError,
  MicroclusterError,
  type MicroclusterErrorDetails,
} from './errors/microcluster-error.js';
export {
  describeError,
  messageOf,
  messageOfBody,
  statusOf,
  type ErrorReport,
} from './errors/error-mapping.js';
export { Health } from './operations/health/health.js';
export type { HealthCheck, HealthReport } from './operations/health/health-report.js';
export {
  ClusterEvents,
  type ClusterEventListener,
  type FeatureEvent,
} from './operations/events/cluster-events.js';
export type { ClusterEvent, ClusterEventOf, ClusterEventType } from './protocol/cluster-events.js';
export * from './cluster/hooks/hook-decorators.js';
export { RunsOnWitness } from './cluster/hooks/active-providers.js';
export {
  ClusterBus,
  type ClusterGap,
  type ClusterMessageInfo,
  type ClusterMessageListener,
  type EmitOptions,
} from './cluster/bus/cluster-bus.js';
export {
  CliCommand,
  CliGroup,
  DoctorCheck,
  ManagementAuthenticator,
  ManagementFiles,
  ManagementRoute,
  MemberRoute,
  OnClusterMessage,
  ReadinessCheck,
  type ApplicationUser,
  type AuthenticatorRequest,
  type CheckContext,
  type CheckFinding,
  type CliCall,
  type CliCommandOptions,
  type CliResult,
  type ManagementFileRequest,
  type ManagementRequest,
  type ManagementRouteOptions,
  type MemberRequest,
} from './extension-api/decorators.js';
export { StaleStateError } from './errors/stale-state-error.js';
export { withAsyncOptions, type AsyncModuleOptions } from './extension-api/async-options.js';
export { NeedsProvider } from './extension-api/needs-provider.js';
export type { Actor, IdentifiedActor } from './http/access/actor.js';
export {
  actorOf,
  CurrentActor,
  RequireScope,
  type RequireScopeOptions,
} from './http/routing/require-scope.js';
export { importUsers, type ImportedUser } from './auth/users/import-users.js';
export { BearerTokens } from './auth/credentials/bearer-tokens.js';
export { UserLogins, type UserLogin } from './auth/users/user-logins.js';
export type { AuditDetails } from './http/authorization/audit-log.js';
export type { RequestAuthorization } from './http/core-router/core-route.js';
export type { ManagementFile } from './http/routing/management-dispatch.js';
export { ManagementServer } from './http/servers/management-server.js';
export type { ConsoleAction, ConsoleRepair } from './protocol/overview.js';
export { ScopeCatalog, type Preset, type ScopeDeclaration } from './protocol/scopes.js';
export type { ManagementOptions } from './settings/management-settings.js';
export { LocalFiles } from './extension-api/local-files.js';
export { LocalWrites } from './extension-api/local-writes.js';
export { HookRunner } from './cluster/hooks/hook-runner.js';
export type * from './cluster/hooks/lifecycle-hooks.js';
export {
  DaemonLogger,
  type DaemonLoggerOptions,
  type DaemonLogLevel,
} from './module/process/daemon-logger.js';
export {
  MicroclusterAdapter,
  type MicroclusterAdapterOptions,
} from './http/routing/microcluster-adapter.js';
export { Metrics } from './operations/metrics/metrics.js';
export {
  MicroclusterModule,
  type DaemonArgsAsync,
  type DaemonArgsFactory,
} from './module/microcluster.module.js';
export type { DaemonFlags, DaemonProgram } from './module/flags/daemon-flags.js';
export { EXIT_STATUS, runDaemon, type RunDaemonOptions } from './module/process/run-daemon.js';
export type {
  DaemonArgs,
  DynamicDaemonArgs,
  MicroclusterModuleOptions,
} from './module/daemon-args.js';
export type {
  BackupS3Settings,
  BackupSettings,
  DaemonTimeouts,
  EngineName,
  FormationSettings,
  ManagementArgs,
  MetricsArgs,
  ServerArgs,
  ServerListenConfig,
  ServerSettings,
  StaticDaemonArgs,
  TypeormArgs,
} from './settings/daemon-settings.js';
export type { FeatureOptions } from './settings/features.js';
export { DATABASE_EPOCH_SQL } from './database/tables/database-epoch.js';
export type { ExternalUpdate, SchemaUpdate, SqlExecutor } from './settings/schema-update.js';
export { expectSchema } from './database/migrations/data-checks/expect-schema.js';
export { verifyValues } from './database/migrations/data-checks/verify-values.js';
export { namedMigration } from './settings/migration-identity.js';
export { contract, expand } from './settings/migration-marks.js';
export { applicationTables, type ApplicationTable } from './database/tables/application-tables.js';
export { parsePreview, previewSql } from './database/sql/value-preview.js';
