/** `@microcluster/services/queue`: background jobs in the replicated database. */
export { JobHandler, UnrecoverableError, type Job } from './job-handler.js';
export { JobQueue, type AddedJob } from './job-queue.js';
export type { JobInfo, JobState, QueueSummary } from './job-table.js';
export type {
  AddJobOptions,
  ClusterQueueOptions,
  JobHandlerOptions,
  ListJobsOptions,
} from './queue-options.js';
export { ClusterQueueModule } from './queue.module.js';
export { isServiceError, ServiceError } from '../common/service-error.js';
