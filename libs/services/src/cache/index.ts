/** `@microcluster/services/cache`: a Keyv store for `@nestjs/cache-manager` that other members invalidate. */
export { ClusterCacheStore, type ClusterCacheOptions } from './cache-store.js';
export { ClusterCacheModule } from './cache.module.js';
