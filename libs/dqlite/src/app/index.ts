/** A member of a dqlite cluster: its node, files and roles, and joining, leaving and recovery. */
export { DqliteApp, type AppStatus, type AppWaitOptions } from './app.js';
export { NodeDirectory } from './files/index.js';
export type { AppEvent, AppRound, DqliteAppOptions } from './options.js';
export {
  adoptRecovered,
  comparePositions,
  describeLastEntry,
  hasEntriesMissingFrom,
  readLogHistory,
  rewriteMembership,
  type Adoption,
  type LogHistory,
  type LogPosition,
  type MembershipRewrite,
  type RecoveryPoint,
} from './recovery/index.js';
export {
  decideAdjust,
  decideAssume,
  decideRemoval,
  decideSuccession,
  decideTransfer,
  type MemberState,
  type RemovalStep,
  type RoleStep,
  type RoleTargets,
} from './roles/index.js';
