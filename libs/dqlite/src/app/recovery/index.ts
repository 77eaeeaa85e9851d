/**
 * Recovery after a loss of quorum: finding the newest log, rewriting its membership, and copying it to the other
 * survivors.
 */
export { adoptRecovered, resumeAdoption, type Adoption } from './adoption.js';
export { comparePositions, describeLastEntry, type LogPosition } from '../../native/last-entry.js';
export {
  hasEntriesMissingFrom,
  readLogHistory,
  type LogHistory,
  type RecoveryPoint,
} from './log-history.js';
export { rewriteMembership, type MembershipRewrite } from './membership-rewrite.js';
