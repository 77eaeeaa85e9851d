/** The doctor check of the services that depend only on the bus. */
import type { CheckFinding, ClusterBus } from '@microcluster/nest';

/** @param consequence what the service does while it cannot reach a member */
export function busFindings(
  { unreachableMembers }: ClusterBus,
  consequence: string,
): CheckFinding[] {
  if (unreachableMembers.length === 0) return [];
  return [
    {
      severity: 'warning',
      problem: `Messages do not reach ${unreachableMembers.join(', ')}, so ${consequence}`,
      repair: 'Start those members, or repair the network between the members',
    },
  ];
}
