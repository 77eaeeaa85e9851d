/** Builds a removal plan from the doctor's facts. */
import { sameAddress } from '../../protocol/address.js';
import type { Facts } from './facts.js';
import { planRemoval, type PlannedMember, type RemovalPlan } from './removal-plan.js';
import { isResponding, nodesOf, reportersOf } from './fact-queries.js';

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
      // Prefer the Raft configuration, because the table's roles date from the last heartbeat round.
      role: nodes?.find(({ address }) => sameAddress(address, row.address))?.role ?? row.role,
      isOnline: wasQueried ? isResponding(queried) : row.status === 'ONLINE',
    };
  });
  return planRemoval(members, name, leader);
}
