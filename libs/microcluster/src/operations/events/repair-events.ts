/** Publishes each repair of this member's database as a cluster event. */
import { Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { RepairHistory } from '../../state/repair-history.js';
import { ClusterEvents } from './cluster-events.js';

/** It waits until the member has opened its database and reaches the leader, so that the others receive the event. */
@Injectable()
export class RepairEvents {
  constructor(
    private readonly daemon: Daemon,
    private readonly repairs: RepairHistory,
    private readonly events: ClusterEvents,
    runtime: MemberRuntime,
  ) {
    daemon.onTransition(() => this.publish());
    runtime.onRound(async () => this.publish());
  }

  private publish(): void {
    if (!this.daemon.databaseStatus().open) return;
    for (const { kind, damage, node } of this.repairs.takeUnannounced()) {
      this.events.publish({
        feature: 'database',
        name: 'repaired',
        message:
          kind === 'outdated'
            ? 'The member has replaced its copy of the database, which had filled its disk.'
            : 'The member has repaired its damaged database. Check its disk.',
        data: { damage, new_copy: node !== undefined },
      });
    }
  }
}
