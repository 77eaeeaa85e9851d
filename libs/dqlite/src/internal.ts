/**
 * `@microcluster/dqlite/internal`: building blocks for the other Microcluster packages. These names can change in any
 * release. Applications import from `@microcluster/dqlite`.
 */
export { LeaderConnector } from './client/index.js';
export { splitStatements, type StatementText } from './sql/split-statements.js';
export { tokens as sqlTokens, type Token as SqlToken } from './sql/sql-tokens.js';
export { classify, classifyAll } from './sql/statement.js';
export {
  DirectoryLock,
  sendUnixDatagram,
  duplicateDescriptor,
  inspectListener,
  setCloseOnExec,
  BOOTSTRAP_ID,
  generateNodeId,
  isRaftFile,
  SqliteFile,
} from './native/index.js';
export { readClientHello } from './transport/client-hello.js';
export { routeTo } from './transport/route.js';
export { splice } from './transport/splice.js';
export { DQLITE_ALPN, UPGRADE_ACCEPTED } from './transport/upgrade.js';
export { NodeDirectory } from './app/files/index.js';
export { markDamaged, setDamagedFilesAside } from './app/files/damaged-files.js';
export type { Leadership } from './app/leadership/leadership.js';
export type { LeaderPreference } from './app/leadership/policy.js';
export type { NodeStorage } from './process/node-storage.js';
export * as parsers from './process/parse.js';
export {
  deletePartialSnapshot,
  fallbackBytes,
  listRaftFiles,
  oldestStoredIndex,
  segmentsOf,
  snapshotsOf,
} from './native/raft-files.js';
export { damageOf } from './native/damage.js';
export { rejectLaterFormat } from './native/log-check/later-format.js';
export { assessDamage, discardDamage, type LogDamage } from './native/log-check/log-check.js';
export {
  hasEntriesMissingFrom,
  readLogHistory,
  type LogHistory,
} from './app/recovery/log-history.js';
export {
  decideAdjust,
  decideAssume,
  decideRemoval,
  rankSuccessors,
  type MemberState,
  SMALLEST_REPLICATED_CLUSTER,
  voterCountFor,
} from './app/roles/index.js';
export * from './engine/wrappers.js';
export { observing, type TransactionObserver } from './engine/observe-engine.js';
export * from './sql/create-table.js';
export * from './sql/sql-names.js';
export * from './sql/sql-tree.js';
export { statementEffect, type StatementEffect } from './sql/statement-effect.js';
export { statementHead } from './sql/statement-head.js';
export {
  readReplication,
  storesInTime,
  type FollowerProgress,
} from './client/leader/replication.js';
export { withLabel } from './client/deadline.js';
export type { Backlog } from './client/priority-lock.js';
export type { WriteLoad, Writer } from './client/write-load.js';
export { isMemoryShortage, rejectedGrowth } from './client/connection/server-failure.js';
export { compactDatabase } from './client/compact-database.js';
export { reuseWhile } from './client/connection/reuse.js';
export { dialPinned } from './transport/dial.js';
export { watchLostPeer } from './process/peers/watch-lost-peer.js';
export {
  optimisticTransactionsOf,
  type OptimisticStats,
} from './typeorm/transactions/optimistic/optimistic-transactions.js';
export { suggestPortedFrom } from './typeorm/choose-rules.js';
export { shortestSingle } from './typeorm/values/numbers.js';
export { rulesOf } from './typeorm/values/value-rules.js';
export { disableLocalReads } from './typeorm/compat/schema-query-runner.js';
export { poseAsDataSource } from './typeorm/compat/sqlite-data-source.js';
export { outsideReadTransaction } from './typeorm/transactions/transaction-scope.js';
export { AsyncScopes } from './typeorm/async-scopes.js';
export { createMetadataTable } from './typeorm/compat/utilities.js';
export { declaredType, toDate, wasDeclaredAs } from './typeorm/values/column-types.js';
export { impliedFormat, storageFormat } from './typeorm/values/storage-formats.js';
export { codecOf } from './typeorm/values/codecs.js';
export { InvalidValue } from './typeorm/values/parameters.js';
export { checkReadOptions } from './client/local/read-options.js';
export { isSqlite3Installed } from './engine/sqlite/binding.js';
export { PINNED_ENGINE, pinnedEngineFiles } from './native/pinned-engine.js';
