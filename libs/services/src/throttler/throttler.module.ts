import { RunsOnWitness, type AsyncModuleOptions } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { z } from 'zod';
import { ServicesCommonModule } from '../common/common.module.js';
import { ServiceModule } from '../common/service-module.js';
import { integer } from '../common/validation.js';
import {
  ClusterThrottlerStorage,
  THROTTLER_SETTINGS,
  type ClusterThrottlerOptions,
} from './throttler-storage.js';

const settingsSchema = z.strictObject({ maxKeys: integer(1, 10_000_000).default(100_000) });

/** Provides `ClusterThrottlerStorage` to all modules. Pass it to `ThrottlerModule.forRootAsync()` as `storage`. */
@RunsOnWitness()
@Module({})
export class ClusterThrottlerModule {
  static forRoot(options: ClusterThrottlerOptions = {}): DynamicModule {
    return MODULE.forRoot(options);
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: AsyncModuleOptions<ClusterThrottlerOptions>): DynamicModule {
    return MODULE.forRootAsync(options);
  }
}

const MODULE = new ServiceModule<ClusterThrottlerOptions>({
  name: 'ClusterThrottlerModule',
  token: THROTTLER_SETTINGS,
  schema: settingsSchema,
  create: () => ({
    module: ClusterThrottlerModule,
    global: true,
    imports: [ServicesCommonModule],
    providers: [ClusterThrottlerStorage],
    exports: [ClusterThrottlerStorage],
  }),
});
