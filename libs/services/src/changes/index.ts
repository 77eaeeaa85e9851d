/** `@microcluster/services/changes`: watches and reconcilers for the rows of a table. */
export {
  ChangeFeed,
  type ChangeBatch,
  type ChangeWaitOptions,
  type WatchOptions,
} from './change-feed.js';
export { ClusterChangesModule } from './changes.module.js';
export {
  ExternalKeys,
  OnChange,
  Reconcile,
  type ChangeContext,
  type OnChangeOptions,
  type ReconcileOptions,
  type ReconcileRequest,
} from './decorators.js';
export type { HandlerResults } from './handler-waiter.js';
export type { ReconcilerResults } from './reconciler-waiter.js';
export type { RowKey } from './row-keys.js';
export { watchTable, type WatchTableOptions } from './watch-table.js';
export { isServiceError, ServiceError } from '../common/service-error.js';
