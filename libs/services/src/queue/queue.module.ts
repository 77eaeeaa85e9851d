import { MicroclusterModule, RunsOnWitness, type AsyncModuleOptions } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { ServiceError } from '../common/service-error.js';
import { ServiceModule } from '../common/service-module.js';
import { LeasesModule } from '../leases/leases.module.js';
import { FailedJobExpiry } from './failed-job-expiry.js';
import { JobBacklog } from './job-backlog.js';
import { JobClaims } from './job-claims.js';
import { JOB_HANDLERS } from './job-handler.js';
import { JobHistory } from './job-history.js';
import { JobInserts } from './job-inserts.js';
import { JobOutcomes } from './job-outcomes.js';
import { JobQueue } from './job-queue.js';
import { JobRunner } from './job-runner.js';
import { QUEUE_FEATURES } from './queue-features.js';
import { JobTable } from './job-table.js';
import { JobTransitions } from './job-transitions.js';
import { JobWaiters } from './job-waiters.js';
import { MemberIdentities } from './member-identities.js';
import { OrphanedJobs } from './orphaned-jobs.js';
import { QueueNotices } from './queue-notices.js';
import {
  QUEUE_SETTINGS,
  queueSettingsSchema,
  type ClusterQueueOptions,
  type QueueSettings,
} from './queue-options.js';
import { QueueWorker } from './queue-worker.js';
import { QueueOperations } from './queue.operations.js';
import { QueueRoutes } from './queue.routes.js';
import { RunningJobs } from './running-jobs.js';
import { WorkerWakeups } from './worker-wakeups.js';

/** Holds the options of `ClusterQueueModule`, which exports them globally so that `QueueCoreModule` can wait for them. */
const CONFIGURED = 'the options of ClusterQueueModule';

/** The queue itself. Reconcilers share it, and it has its default options unless the application gives others. */
@RunsOnWitness()
@Module({
  imports: [LeasesModule, ...QUEUE_FEATURES.map((it) => MicroclusterModule.forFeature(it))],
  providers: [
    {
      provide: QUEUE_SETTINGS,
      inject: [DiscoveryService, { token: CONFIGURED, optional: true }],
      useFactory: findSettings,
    },
    JobTable,
    JobInserts,
    JobBacklog,
    JobTransitions,
    JobClaims,
    JobHistory,
    FailedJobExpiry,
    JobOutcomes,
    JobWaiters,
    MemberIdentities,
    OrphanedJobs,
    RunningJobs,
    JobRunner,
    QueueNotices,
    WorkerWakeups,
    QueueWorker,
    JobQueue,
    QueueOperations,
    QueueRoutes,
  ],
  exports: [JobQueue, JobRunner, QueueNotices],
})
export class QueueCoreModule {}

/** Provides `JobQueue` to all modules, and runs `@JobHandler()` methods. */
@Module({})
export class ClusterQueueModule {
  static forRoot(options: ClusterQueueOptions = {}): DynamicModule {
    return MODULE.forRoot(options);
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: AsyncModuleOptions<ClusterQueueOptions>): DynamicModule {
    return MODULE.forRootAsync(options);
  }
}

const MODULE = new ServiceModule<ClusterQueueOptions>({
  name: 'ClusterQueueModule',
  token: CONFIGURED,
  schema: queueSettingsSchema,
  create: () => ({
    module: ClusterQueueModule,
    global: true,
    imports: [QueueCoreModule],
    providers: [{ provide: JOB_HANDLERS.token, useValue: true }],
    exports: [QueueCoreModule, CONFIGURED, JOB_HANDLERS.token],
  }),
});

/** Ignores the injected `CONFIGURED`, which only makes Nest wait for a factory. In a test, `useMocker()` may mock it. */
function findSettings(discovery: DiscoveryService): QueueSettings {
  const [configured, second] = discovery
    .getProviders({ include: [ClusterQueueModule] })
    .filter(({ token }) => token === CONFIGURED);
  if (configured === undefined) return queueSettingsSchema.parse({});
  if (second !== undefined) {
    throw new ServiceError(
      'MISUSE',
      'ClusterQueueModule is imported twice. Call forRoot() of its module only once',
    );
  }
  if (configured.instance) return configured.instance;
  // Nest skips an optional dependency that closes a cycle, instead of reporting the cycle.
  throw new ServiceError(
    'MISUSE',
    'The factory of ClusterQueueModule.forRootAsync() has a circular dependency. Inject no provider that uses the queue',
  );
}
