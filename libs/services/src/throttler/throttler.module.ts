import { RunsOnWitness } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { z } from 'zod';
import { ServicesCommonModule } from '../common/common.module.js';
import { integer, parse } from '../common/validation.js';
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
    const settings = parse(settingsSchema, options, 'options of ClusterThrottlerModule');
    return {
      module: ClusterThrottlerModule,
      global: true,
      imports: [ServicesCommonModule],
      providers: [{ provide: THROTTLER_SETTINGS, useValue: settings }, ClusterThrottlerStorage],
      exports: [ClusterThrottlerStorage],
    };
  }
}
