import { RunsOnWitness, type AsyncModuleOptions } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { z } from 'zod';
import { ServicesCommonModule } from '../common/common.module.js';
import { ServiceModule } from '../common/service-module.js';
import { integer } from '../common/validation.js';
import { CACHE_SETTINGS, ClusterCacheStore, type ClusterCacheOptions } from './cache-store.js';

const settingsSchema = z.strictObject({
  defaultTtlMs: integer(1, Number.MAX_SAFE_INTEGER).default(60_000),
  maxBytes: integer(1_024, Number.MAX_SAFE_INTEGER).default(64 * 1024 * 1024),
});

/** Provides `ClusterCacheStore` to all modules. Pass it to `CacheModule.registerAsync()` in `stores`. */
@RunsOnWitness()
@Module({})
export class ClusterCacheModule {
  static forRoot(options: ClusterCacheOptions = {}): DynamicModule {
    return MODULE.forRoot(options);
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: AsyncModuleOptions<ClusterCacheOptions>): DynamicModule {
    return MODULE.forRootAsync(options);
  }
}

const MODULE = new ServiceModule<ClusterCacheOptions>({
  name: 'ClusterCacheModule',
  token: CACHE_SETTINGS,
  schema: settingsSchema,
  create: () => ({
    module: ClusterCacheModule,
    global: true,
    imports: [ServicesCommonModule],
    providers: [ClusterCacheStore],
    exports: [ClusterCacheStore],
  }),
});
