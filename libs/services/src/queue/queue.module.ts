import { MicroclusterModule } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { parse } from '../common/validation.js';
import { LeasesModule } from '../leases/leases.module.js';
import { JobBacklog } from './job-backlog.js';
import { JobClaims } from './job-claims.js';
import { JOB_HANDLERS } from './job-handler.js';
import { JobHistory } from './job-history.js';
import { JobInserts } from './job-inserts.js';
import { JobOutcomes } from './job-outcomes.js';
import { JobQueue } from './job-queue.js';
import { JobRunner } from './job-runner.js';
import { QUEUE_FEATURES } from './job-schema.js';
import { JobTable } from './job-table.js';
import { JobWaiters } from './job-waiters.js';
import { QueueNotices } from './queue-notices.js';
import { QUEUE_SETTINGS, queueSettingsSchema, type ClusterQueueOptions } from './queue-options.js';
import { QueueWorker } from './queue-worker.js';
import { QueueOperations } from './queue.operations.js';
import { RunningJobs } from './running-jobs.js';

/** Provides `JobQueue` to all modules, and runs `@JobHandler()` methods. */
@Module({})
export class ClusterQueueModule {
  static forRoot(options: ClusterQueueOptions = {}): DynamicModule {
    const settings = parse(queueSettingsSchema, options, 'options of ClusterQueueModule');
    return {
      module: ClusterQueueModule,
      global: true,
      imports: [LeasesModule, ...QUEUE_FEATURES.map((it) => MicroclusterModule.forFeature(it))],
      providers: [
        { provide: QUEUE_SETTINGS, useValue: settings },
        { provide: JOB_HANDLERS.token, useValue: true },
        JobTable,
        JobInserts,
        JobBacklog,
        JobClaims,
        JobHistory,
        JobOutcomes,
        JobWaiters,
        RunningJobs,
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
