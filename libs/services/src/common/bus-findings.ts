/** The doctor check of the services that depend only on the bus. */
import { ClusterBus, ClusterState, type CheckFinding } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';

@Injectable()
export class BusFindings {
  constructor(
    private readonly bus: ClusterBus,
    private readonly cluster: ClusterState,
  ) {}

  /** @param consequence what the service does while it cannot reach a member */
  describe(consequence: string): CheckFinding[] {
    const { unreachableMembers } = this.bus;
    if (unreachableMembers.length === 0) return [];
    return [
      {
        severity: 'warning',
        // Use the cluster's scope, or all members would report one that is down.
        scope: 'cluster',
        problem: `Messages from ${this.cluster.name} do not reach ${unreachableMembers.join(', ')}, so ${consequence}`,
        summary: `Messages do not reach all members, so ${consequence}`,
        repair: 'Start those members, or repair the network between the members',
        console: null,
        offline: unreachableMembers,
      },
    ];
  }
}
