/** The public types, checked by `npm run typecheck`. */
import type { AsyncModuleOptions } from '@microcluster/nest';
import { expectTypeOf, it } from 'vitest';
import type { ClusterCacheModule, ClusterCacheOptions } from './cache/index.js';
import type { ClusterFilesModule, ClusterFilesOptions } from './files/index.js';
import type { ClusterLocksModule, ClusterLocksOptions } from './locks/index.js';
import type { ClusterQueueModule, ClusterQueueOptions } from './queue/index.js';
import type { ClusterScheduleModule, ClusterScheduleOptions } from './schedule/index.js';
import type { ClusterThrottlerModule, ClusterThrottlerOptions } from './throttler/index.js';

type AsyncOptionsOf<Module> = Module extends { forRootAsync(options: infer Options): unknown }
  ? Options
  : never;

it("forRootAsync() takes a factory of the service's options", () => {
  expectTypeOf<AsyncOptionsOf<typeof ClusterCacheModule>>().toEqualTypeOf<
    AsyncModuleOptions<ClusterCacheOptions>
  >();
  expectTypeOf<AsyncOptionsOf<typeof ClusterFilesModule>>().toEqualTypeOf<
    AsyncModuleOptions<ClusterFilesOptions>
  >();
  expectTypeOf<AsyncOptionsOf<typeof ClusterLocksModule>>().toEqualTypeOf<
    AsyncModuleOptions<ClusterLocksOptions>
  >();
  expectTypeOf<AsyncOptionsOf<typeof ClusterQueueModule>>().toEqualTypeOf<
    AsyncModuleOptions<ClusterQueueOptions>
  >();
  expectTypeOf<AsyncOptionsOf<typeof ClusterScheduleModule>>().toEqualTypeOf<
    AsyncModuleOptions<ClusterScheduleOptions>
  >();
  expectTypeOf<AsyncOptionsOf<typeof ClusterThrottlerModule>>().toEqualTypeOf<
    AsyncModuleOptions<ClusterThrottlerOptions>
  >();
});
