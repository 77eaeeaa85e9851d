/**
 * `@microcluster/dqlite/internal`: building blocks for the other Microcluster packages. These names can change in any
 * release. Applications import from `@microcluster/dqlite`.
 */
export {
  HEADER_BYTES,
  MAX_NARROW_PARAMETERS,
  PROTOCOL_VERSION,
  WORD,
  encodeHandshake,
  encodeRequest,
  parseFailure,
  DEFAULT_MAX_BODY_BYTES,
  FrameDecoder,
  MalformedMessage,
  type Request,
  type Response,
  type RowsPart,
  type ServerEntry,
  type TupleSchema,
} from './wire/index.js';
export {
  checkDatabaseName,
  LeaderConnector,
  type LeaderConnectorOptions,
  splitStatements,
  type StatementText,
  sqlTokens,
  type SqlToken,
  classify,
  classifyAll,
  type Statement,
  type StatementKind,
  type SchemaGeneration,
} from './client/index.js';
export {
  DirectoryLock,
  CORRUPTION_ADVICE,
  sendUnixDatagram,
  duplicateDescriptor,
  inspectListener,
  setCloseOnExec,
  DqliteNode,
  type DqliteNodeOptions,
  type DqliteNodeState,
  ENGINE_PACKAGE,
  BOOTSTRAP_ID,
  generateNodeId,
  isRaftFile,
  SqliteFile,
  type SqliteFileOptions,
  type SqliteFileResult,
} from './native/index.js';
export {
  ClientHelloReader,
  MAX_CLIENT_HELLO_BYTES,
  type ClientHello,
  readClientHello,
  type ReadClientHelloOptions,
  routeTo,
  splice,
  DQLITE_ALPN,
  UPGRADE_ACCEPTED,
  UPGRADE_PATH,
  UPGRADE_PROTOCOL,
  UPGRADE_VERSION,
  UPGRADE_VERSION_HEADER,
  upgradeRequest,
} from './transport/index.js';
export {
  NodeDirectory,
  hasEntriesMissingFrom,
  readLogHistory,
  type LogHistory,
  decideAdjust,
  decideAssume,
  decideRemoval,
  decideSuccession,
  decideTransfer,
  type MemberState,
  type RemovalStep,
  type RoleStep,
  type RoleTargets,
} from './app/index.js';
export {
  ForwardingConnection,
  ForwardingEngine,
  observeEngine,
  type ObservedTransaction,
  type TransactionObserver,
} from './engine/index.js';
export * from './client/sql/create-table.js';
export * from './client/sql/sql-names.js';
export * from './client/sql/sql-tree.js';
export { statementHead } from './client/sql/statement-head.js';
export { compactDatabase } from './client/compact-database.js';
export { oldestStoredIndex } from './native/oldest-entry.js';
export { SMALLEST_REPLICATED_CLUSTER, voterCountFor } from './app/roles/index.js';
export { reuseWhile } from './client/connection/reuse.js';
export { dialPinned } from './transport/dial.js';
export { watchLostPeer } from './process/peers/watch-lost-peer.js';
export { suggestPortedFrom } from './typeorm/ported/option-checks.js';
export { shortestSingle } from './typeorm/ported/numbers.js';
export { portedFrom } from './typeorm/ported/ported-from.js';
export { disableLocalReads } from './typeorm/compat/schema-query-runner.js';
export { poseAsDataSource } from './typeorm/compat/sqlite-data-source.js';
export { createMetadataTable } from './typeorm/compat/utilities.js';
export { declaredType, toDate, wasDeclaredAs } from './typeorm/column-types.js';
export { impliedFormat, storageFormat } from './typeorm/dialects/storage-formats.js';
export { codecOf } from './typeorm/dialects/values.js';
export { InvalidValue } from './typeorm/parameters.js';
export { checkReadOptions } from './client/local/read-options.js';
