import { expand, MicroclusterModule, RunsOnWitness } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { parse } from '../common/validation.js';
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
    const settings = parse(scheduleSettingsSchema, options, 'options of ClusterScheduleModule');
    return {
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
        { provide: SCHEDULE_SETTINGS, useValue: settings },
        { provide: SCHEDULED_METHODS.token, useValue: true },
        ScheduledJobs,
        ScheduleTable,
        ScheduleRunner,
        ScheduleWorker,
        ClusterSchedule,
        ScheduleOperations,
      ],
      exports: [ClusterSchedule, SCHEDULED_METHODS.token],
    };
  }
}
