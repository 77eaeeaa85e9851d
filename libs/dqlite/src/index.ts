/** Replicated SQLite for Node.js: a supervised dqlite node, a client, role management and a TypeORM data source. */
export { timeLimit } from './time-limit.js';
export {
  type SqlValue,
  StoredText,
  StoredReal,
  type SqlParameter,
  type NodeRole,
  type NodeInfo,
  type Dial,
} from './values.js';
export {
  type TlsIdentity,
  type NodeTransport,
  type TunnelTrust,
  type NodeStartOptions,
  type NodeChange,
  type NodeStatus,
  type NodeHost,
} from './node-host.js';
export {
  DQLITE_ERRORS,
  type DqliteErrorCode,
  type ErrorOutcome,
  type ErrorParameters,
  type RetryAdvice,
  DqliteError,
  isDqliteError,
  type DqliteErrorDetails,
} from './errors/index.js';
export { type DumpedFile } from './wire/index.js';
export {
  DqliteClient,
  type AcquireOptions,
  type ClientStats,
  type DqliteClientOptions,
  type TransactionOptions,
  ClientLease,
  type StatementOptions,
  DqliteConnection,
  type ConnectOptions,
  type WaitOptions,
  type QueryResult,
  type LeaderAnswer,
  type NodeMetadata,
  type Consistency,
  isRetryable,
  type StreamedRow,
  type SqlBatchStatement,
  type SqlStatement,
  type StepResult,
  type ExecResult,
} from './client/index.js';
export { findLibrary, type LoadedLibrary } from './native/index.js';
export { dialTcp, dialTls, dialTunnel, type TlsDialOptions } from './transport/dial.js';
export {
  DqliteProcess,
  type DqliteProcessOptions,
  type StallReport,
} from './process/dqlite-process.js';
export { InProcessNode } from './process/in-process-node.js';
export type { ParentWatch } from './process/messages.js';
export { DqliteApp, type AppStatus, type AppWaitOptions } from './app/app.js';
export { type LogPosition, describeLastEntry, comparePositions } from './native/last-entry.js';
export type { AppEvent, AppRound, DqliteAppOptions } from './app/options.js';
export { adoptRecovered, type Adoption } from './app/recovery/adoption.js';
export { rewriteMembership, type MembershipRewrite } from './app/recovery/membership-rewrite.js';
export type { RecoveryPoint } from './app/recovery/log-history.js';
export type {
  SqlAcquireOptions,
  SqlBatchOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlEngineStats,
  SqlExecutor,
  SqlResult,
  SqlRow,
  TransactionMode,
} from './engine/engine.js';
export { SqliteEngine, type SqliteEngineOptions } from './engine/sqlite/sqlite-engine.js';
export type { QueryMessage } from './sql/rewrites/query-channel.js';
export { DqliteEngine, type DqliteEngineOptions } from './engine/dqlite-engine.js';
export { DqliteDataSource } from './typeorm/data-source.js';
export type { DqliteDataSourceOptions } from './typeorm/data-source-options.js';
export type { RetryCallOptions } from './typeorm/transactions/retry-calls.js';
export { withSqlOptions } from './typeorm/query-options.js';
export type { PortedFrom } from './typeorm/values/value-type.js';
export type {
  BatchResult,
  BatchResults,
  BatchSelectBuilder,
  BatchSqlResult,
  BatchStatement,
  BatchWriteBuilder,
} from './typeorm/writes/batch-types.js';
export type { OptimisticWrites } from './typeorm/transactions/optimistic/optimistic-transactions.js';
