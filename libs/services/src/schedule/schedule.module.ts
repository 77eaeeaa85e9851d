import {
  expand,
  MicroclusterModule,
  RunsOnWitness,
  type AsyncModuleOptions,
} from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { ServiceModule } from '../common/service-module.js';
import { LeasesModule } from '../leases/leases.module.js';
import { ClusterSchedule } from './cluster-schedule.js';
import { SCHEDULED_METHODS } from './once-per-cluster.js';
import {
  SCHEDULE_SETTINGS,
  scheduleSettingsSchema,
  type ClusterScheduleOptions,
} from './schedule-options.js';
import { ScheduleRunner } from './schedule-runner.js';
import { createPeriods, createSchedules, ScheduleTable } from './schedule-table.js';
import { ScheduleWorker } from './schedule-worker.js';
import { ScheduleOperations } from './schedule.operations.js';
import { ScheduledJobs } from './scheduled-jobs.js';

/** Runs `@OncePerCluster()` methods, and provides `ClusterSchedule` to all modules. */
@RunsOnWitness()
@Module({})
export class ClusterScheduleModule {
  static forRoot(options: ClusterScheduleOptions = {}): DynamicModule {
    return MODULE.forRoot(options);
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: AsyncModuleOptions<ClusterScheduleOptions>): DynamicModule {
    return MODULE.forRootAsync(options);
  }
}

const MODULE = new ServiceModule<ClusterScheduleOptions>({
  name: 'ClusterScheduleModule',
  token: SCHEDULE_SETTINGS,
  schema: scheduleSettingsSchema,
  create: () => ({
    module: ClusterScheduleModule,
    global: true,
    imports: [
      LeasesModule,
      MicroclusterModule.forFeature({
        name: 'schedule',
        migrations: [createSchedules],
        // Keep the current rows, because older ones would let planned times run again.
        restore: 'keep',
        // Exempt the tables, because jobs that free memory must still run.
        exemptFromMemoryLimit: ['cluster_schedules', 'cluster_schedule_runs'],
      }),
      // A feature of its own, because members of version 0.1 would block a second migration of `schedule`.
      MicroclusterModule.forFeature({
        name: 'schedule-periods',
        migrations: [expand(createPeriods)],
        restore: 'keep',
        exemptFromMemoryLimit: ['cluster_schedule_periods'],
      }),
    ],
    providers: [
      { provide: SCHEDULED_METHODS.token, useValue: true },
      ScheduledJobs,
      ScheduleTable,
      ScheduleRunner,
      ScheduleWorker,
      ClusterSchedule,
      ScheduleOperations,
    ],
    exports: [ClusterSchedule, SCHEDULED_METHODS.token],
  }),
});
