/** `@microcluster/services/queue`: background jobs in the replicated database. */
export {
  JobFailedError,
  JobHandler,
  UnrecoverableError,
  type Job,
  type RunningJob,
} from './job-handler.js';
export { JobQueue, type AddedJob } from './job-queue.js';
export type { JobDetails, JobInfo, JobState, QueueSummary } from './job-info.js';
export type {
  AddJobOptions,
  ClusterQueueOptions,
  JobHandlerOptions,
  JobToAdd,
  ListJobsOptions,
  WaitForOptions,
} from './queue-options.js';
export { ClusterQueueModule } from './queue.module.js';
export { isServiceError, ServiceError } from '../common/service-error.js';
