/** `@microcluster/services/schedule`: runs Nest's `@Cron()` and `@Interval()` methods once per cluster. */
export { ClusterSchedule, type ScheduledJobInfo } from './cluster-schedule.js';
export {
  OncePerCluster,
  type OncePerClusterOptions,
  type ScheduledRun,
} from './once-per-cluster.js';
export type { ClusterScheduleOptions } from './schedule-options.js';
export type { RunInfo, RunOutcome } from './schedule-table.js';
export { ClusterScheduleModule } from './schedule.module.js';
export { isServiceError, ServiceError } from '../common/service-error.js';
