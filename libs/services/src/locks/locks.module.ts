import { RunsOnWitness } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { parse } from '../common/validation.js';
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
    const settings = parse(locksSettingsSchema, options, 'options of ClusterLocksModule');
    return {
      module: ClusterLocksModule,
      global: true,
      imports: [LeasesModule],
      providers: [
        { provide: LOCKS_SETTINGS, useValue: settings },
        { provide: SINGLETONS.token, useValue: true },
        Locks,
        ClusterLockStore,
        Singletons,
        LocksOperations,
      ],
      exports: [Locks, ClusterLockStore, SINGLETONS.token],
    };
  }
}
