/** Builds a removal plan from the doctor's facts. */
import { sameAddress } from '../../protocol/address.js';
import type { Facts } from './facts.js';
import { planRemoval, type PlannedMember, type RemovalPlan } from './removal-plan.js';
import { isReachedByOthers, isResponding, nodesOf, reportersOf } from './fact-queries.js';

/**
 * Predicts the effects of removing the member `name`.
 *
 * @throws Error if the member table cannot be read or has no such member
 */
export function planRemovalFromFacts(facts: Facts, name: string): RemovalPlan {
  if (facts.table === undefined) {
    throw new Error(
      `The removal of "${name}" cannot be planned: no member can read the member table; run microctl doctor`,
    );
  }
  const leader = reportersOf(facts)
    .map(({ report }) => report.leader)
    .find((address) => address !== '');
  return planRemoval(plannedMembers(facts, facts.table), name, leader);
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
      isOnline: wasQueried
        ? isResponding(queried) || isReachedByOthers(queried)
        : row.status === 'ONLINE',
    };
  });
}
