/** `@microcluster/services/locks`: locks with fencing tokens, and tasks that run on one member. */
export { ClusterLockStore, type LockAcquisition } from './lock-store.js';
export type { ClusterLocksOptions, LockOptions } from './lock-options.js';
export { Locks, type HeldLock, type LockInfo } from './locks.js';
export { ClusterLocksModule } from './locks.module.js';
export { Singleton, type SingletonOptions } from './singletons.js';
export { isServiceError, ServiceError } from '../common/service-error.js';
