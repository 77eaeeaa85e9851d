/** `@microcluster/services/changes`: watches and reconcilers for the rows of a table. */
export { ChangeFeed, type ChangeBatch, type WatchOptions } from './change-feed.js';
export { ClusterChangesModule } from './changes.module.js';
export {
  OnChange,
  Reconcile,
  type ChangeContext,
  type ReconcileOptions,
  type ReconcileRequest,
} from './decorators.js';
export type { RowKey } from './row-keys.js';
export { watchTable, type WatchTableOptions } from './watch-table.js';
export { isServiceError, ServiceError } from '../common/service-error.js';
