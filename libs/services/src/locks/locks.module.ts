import { RunsOnWitness, type AsyncModuleOptions } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { ServiceModule } from '../common/service-module.js';
import { LeasesModule } from '../leases/leases.module.js';
import { LOCKS_SETTINGS, locksSettingsSchema, type ClusterLocksOptions } from './lock-options.js';
import { ClusterLockStore } from './lock-store.js';
import { Locks } from './locks.js';
import { LocksOperations } from './locks.operations.js';
import { SINGLETONS, Singletons } from './singletons.js';

/** Provides `Locks` and `ClusterLockStore` to all modules, and runs `@Singleton()` methods. */
@RunsOnWitness()
@Module({})
export class ClusterLocksModule {
  static forRoot(options: ClusterLocksOptions = {}): DynamicModule {
    return MODULE.forRoot(options);
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: AsyncModuleOptions<ClusterLocksOptions>): DynamicModule {
    return MODULE.forRootAsync(options);
  }
}

const MODULE = new ServiceModule<ClusterLocksOptions>({
  name: 'ClusterLocksModule',
  token: LOCKS_SETTINGS,
  schema: locksSettingsSchema,
  create: () => ({
    module: ClusterLocksModule,
    global: true,
    imports: [LeasesModule],
    providers: [
      { provide: SINGLETONS.token, useValue: true },
      Locks,
      ClusterLockStore,
      Singletons,
      LocksOperations,
    ],
    exports: [Locks, ClusterLockStore, SINGLETONS.token],
  }),
});
