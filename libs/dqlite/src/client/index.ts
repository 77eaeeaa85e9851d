/** The client of a dqlite cluster. */
export { DqliteClient } from './client.js';
export type {
  AcquireOptions,
  ClientStats,
  DqliteClientOptions,
  TransactionOptions,
} from './client-options.js';
export { ClientLease } from './client-lease.js';
export type { Consistency, StatementOptions } from './leader/statement-options.js';
export {
  DqliteConnection,
  type ConnectOptions,
  type LeaderAnswer,
  type NodeMetadata,
} from './connection/connection.js';
export type { WaitOptions } from './deadline.js';
export type { QueryResult } from './connection/exchanges.js';
export { LeaderConnector } from './leader/leader-connector.js';
export { isRetryable } from './leader/retry.js';
export type { StreamedRow } from './connection/row-buffer.js';
export type { SqlBatchStatement, StepResult } from './connection/sequence.js';
export type { SqlStatement } from '../values.js';
export type { ExecResult } from './connection/statement-runner.js';
