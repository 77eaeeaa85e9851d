/** Utilities for testing applications that use `@microcluster/nest`, with or without a cluster. */
export * from './cluster/index.js';
export * from './module/index.js';
export { inject, type AssumedPeer, type InjectRequest } from './inject.js';
