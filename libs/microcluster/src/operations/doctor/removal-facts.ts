/** Builds a removal plan from the doctor's facts. */
import { noLeader, REMOVAL_NEEDS_QUORUM } from '../../errors/no-leader.js';
import { sameAddress } from '../../protocol/address.js';
import type { Facts } from './facts.js';
import { isImpaired } from './member-results.js';
import { planRemoval, type PlannedMember, type RemovalPlan } from './removal-plan.js';
import {
  isReachedByOthers,
  isResponding,
  isWitness,
  layoutOf,
  nodesOf,
  reportersOf,
} from './fact-queries.js';

/**
 * Predicts the effects of removing the member `name`.
 *
 * @throws MicroclusterError 503 without a leader, like the removal; Error if the member table cannot be read or has no such member
 */
export function planRemovalFromFacts(facts: Facts, name: string): RemovalPlan {
  const reports = reportersOf(facts).map(({ report }) => report);
  const leader = reports.find((report) => report.leader !== '')?.leader;
  // A Go member gives no report, and an uninitialized daemon has no engine.
  if (leader === undefined && reports.some(({ engine }) => engine !== ''))
    throw noLeader(REMOVAL_NEEDS_QUORUM);
  if (facts.table === undefined) {
    throw new Error(
      `The removal of "${name}" cannot be planned: no member that responds can read the member table; run "microctl doctor"`,
    );
  }
  return planRemoval(plannedMembers(facts, facts.table), name, leader, layoutOf(facts).voters);
}

/** The members in `table`, with their current roles, and whether they run. */
export function plannedMembers(facts: Facts, table: NonNullable<Facts['table']>): PlannedMember[] {
  const nodes = nodesOf(facts);
  return table.map((row): PlannedMember => {
    const queried = facts.members.find(({ address }) => sameAddress(address, row.address));
    const wasQueried = queried !== undefined && queried.response.kind !== 'skipped';
    return {
      name: row.name,
      address: row.address,
      // Prefer the Raft configuration, because the table's roles date from the last heartbeat round.
      role: nodes?.find(({ address }) => sameAddress(address, row.address))?.role ?? row.role,
      ...(queried !== undefined && isWitness(facts, queried) && { isWitness: true }),
      ...(queried !== undefined && isImpaired(facts, queried) && { isBehind: true }),
      isOnline: wasQueried
        ? isResponding(queried) || isReachedByOthers(queried)
        : row.status === 'ONLINE',
    };
  });
}
