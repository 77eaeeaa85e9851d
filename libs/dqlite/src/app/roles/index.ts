/** Role decisions. All are pure functions from the members' states to the next change. */
export { awaitedStandBys, decideAdjust, hasAllRoles } from './adjust.js';
export { loadLog } from './candidates.js';
export { decideAssume, hasVacancyFor, needsSecondVoter } from './assume.js';
export {
  isLeaving,
  lacksLog,
  LEAVING_WEIGHT,
  quorumOf,
  SMALLEST_REPLICATED_CLUSTER,
  UNFIT_WEIGHT,
  voterCountFor,
  WITNESS_WEIGHT,
  type MemberState,
  type RoleStep,
  type RoleTargets,
} from './cluster-state.js';
export { decideSuccession, mayRetire } from './handover.js';
export { rankSuccessors } from './leader-rank.js';
export { isVoteRedundant, mayStopVoting } from './guards.js';
export { decideRemoval, type Departure } from './removal.js';
