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
  type SequenceResult,
  type SqlBatchStatement,
  type SqlStatement,
  type StepResult,
  type ExecResult,
} from './client/index.js';
export { findLibrary, type LoadedLibrary, type LibraryProfile } from './native/index.js';
export { dialTcp, dialTls, dialTunnel, type TlsDialOptions } from './transport/index.js';
export {
  DqliteProcess,
  type DqliteProcessOptions,
  type StallReport,
  InProcessNode,
  type ParentWatch,
} from './process/index.js';
export {
  DqliteApp,
  type LogPosition,
  describeLastEntry,
  comparePositions,
  type AppStatus,
  type AppWaitOptions,
  type AppEvent,
  type AppRound,
  type DqliteAppOptions,
  adoptRecovered,
  rewriteMembership,
  type Adoption,
  type MembershipRewrite,
  type RecoveryPoint,
} from './app/index.js';
export {
  type SqlAcquireOptions,
  type SqlCallOptions,
  type SqlConnection,
  type SqlEngine,
  type SqlEngineStats,
  type SqlExecutor,
  type SqlResult,
  type SqlRow,
  type SqlRunOptions,
  type TransactionMode,
  SqliteEngine,
  type SqliteEngineOptions,
  DqliteEngine,
  type DqliteEngineOptions,
} from './engine/index.js';
export {
  DqliteDataSource,
  type DqliteDataSourceOptions,
  type RetryCallOptions,
  withSqlOptions,
  type PortedFrom,
  type BatchResult,
  type BatchResults,
  type BatchSelectBuilder,
  type BatchSqlResult,
  type BatchStatement,
  type BatchWriteBuilder,
} from './typeorm/index.js';
export * from './deprecated.js';
