/** From the doctor's facts to the plan of a removal. */
import { sameAddress } from '../../protocol/address.js';
import type { Facts } from './facts.js';
import { planRemoval, type PlannedMember, type RemovalPlan } from './removal-plan.js';
import { isResponding, nodesOf, reportersOf } from './fact-queries.js';

/**
 * Predicts what the removal of the member called `name` would do.
 *
 * @throws Error when the member table cannot be read, or has no such member
 */
export function planRemovalFromFacts(facts: Facts, name: string): RemovalPlan {
  if (facts.table === undefined) {
    throw new Error(
      `The removal of "${name}" cannot be planned: no member can read the member table; run microctl doctor`,
    );
  }
  const nodes = nodesOf(facts);
  const leader = reportersOf(facts)
    .map(({ report }) => report.leader)
    .find((address) => address !== '');
  const members = facts.table.map((row): PlannedMember => {
    const queried = facts.members.find(({ address }) => sameAddress(address, row.address));
    const wasQueried = queried !== undefined && queried.response.kind !== 'skipped';
    return {
      name: row.name,
      address: row.address,
      // The table has the roles of the last round, the database those of now.
      role: nodes?.find(({ address }) => sameAddress(address, row.address))?.role ?? row.role,
      isOnline: wasQueried ? isResponding(queried) : row.status === 'ONLINE',
    };
  });
  return planRemoval(members, name, leader);
}
