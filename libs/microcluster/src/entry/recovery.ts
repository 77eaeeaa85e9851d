/** `@microcluster/nest/recovery`: recovers a cluster that has lost its quorum. It works without a running daemon. */
export { recoverAtStart, type RecoveryLog } from '../operations/recovery/at-start.js';
export { describeDataLoss } from '../operations/recovery/damaged-data.js';
export type { LoadOptions } from '../operations/recovery/load.js';
export { loadRecoveryArchive, type LoadOutcome } from '../operations/recovery/load-archive.js';
export { readLogPosition, type MemberLogPosition } from '../operations/recovery/log-position.js';
export {
  formatMembers,
  parseMembers,
  type DqliteMember,
} from '../operations/recovery/member-records.js';
export type { NewerData } from '../operations/recovery/newer-data.js';
export { readOfflineMembers } from '../operations/recovery/offline-members.js';
export {
  recoverFromQuorumLoss,
  type RecoveryOptions,
  type RecoveryOutcome,
} from '../operations/recovery/recover.js';
