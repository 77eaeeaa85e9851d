/** The engines: a replicated or a single-file database with a connection pool, behind one interface. */
export type {
  SqlAcquireOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlEngineStats,
  SqlExecutor,
  SqlResult,
  SqlRow,
  SqlRunOptions,
  TransactionMode,
} from './engine.js';
export { SqliteEngine, type SqliteEngineOptions } from './sqlite/sqlite-engine.js';
export { DqliteEngine, type DqliteEngineOptions } from './dqlite-engine.js';
export { ForwardingConnection, ForwardingEngine } from './forwarding-engine.js';
export {
  observeEngine,
  type ObservedTransaction,
  type TransactionObserver,
} from './observe-engine.js';
