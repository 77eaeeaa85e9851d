import { MicroclusterModule } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { parse } from '../common/validation.js';
import { LeasesModule } from '../leases/leases.module.js';
import { JobClaims } from './job-claims.js';
import { JOB_HANDLERS } from './job-handler.js';
import { JobQueue } from './job-queue.js';
import { JobRunner } from './job-runner.js';
import { createJobs, JobTable } from './job-table.js';
import { QueueNotices } from './queue-notices.js';
import { QUEUE_SETTINGS, queueSettingsSchema, type ClusterQueueOptions } from './queue-options.js';
import { QueueWorker } from './queue-worker.js';
import { QueueOperations } from './queue.operations.js';

/** Provides `JobQueue` to all modules, and runs `@JobHandler()` methods. */
@Module({})
export class ClusterQueueModule {
  static forRoot(options: ClusterQueueOptions = {}): DynamicModule {
    const settings = parse(queueSettingsSchema, options, 'options of ClusterQueueModule');
    return {
      module: ClusterQueueModule,
      global: true,
      // Jobs are restored, because they were committed together with the application's rows.
      imports: [
        LeasesModule,
        MicroclusterModule.forFeature({ name: 'queue', migrations: [createJobs] }),
      ],
      providers: [
        { provide: QUEUE_SETTINGS, useValue: settings },
        { provide: JOB_HANDLERS.token, useValue: true },
        JobTable,
        JobClaims,
        JobRunner,
        QueueNotices,
        QueueWorker,
        JobQueue,
        QueueOperations,
      ],
      exports: [JobQueue, JOB_HANDLERS.token],
    };
  }
}
