import { RunsOnWitness } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { z } from 'zod';
import { ServicesCommonModule } from '../common/common.module.js';
import { integer, parse } from '../common/validation.js';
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
    const settings = parse(settingsSchema, options, 'options of ClusterCacheModule');
    return {
      module: ClusterCacheModule,
      global: true,
      imports: [ServicesCommonModule],
      providers: [{ provide: CACHE_SETTINGS, useValue: settings }, ClusterCacheStore],
      exports: [ClusterCacheStore],
    };
  }
}
