/** `@microcluster/services/throttler`: a storage for `@nestjs/throttler` that counts the requests of all members. */
export { ClusterThrottlerStorage, type ClusterThrottlerOptions } from './throttler-storage.js';
export { ClusterThrottlerModule } from './throttler.module.js';
