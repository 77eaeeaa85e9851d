/** Tracks the leader, the number of leader changes and the members' roles, from the engine's rounds. */
import type { RuntimeRound } from '../../database/engine/database-runtime.js';

export class LeadershipTracker {
  private lastLeader = '';
  private changes = 0;
  private roles: ReadonlyMap<string, string> = new Map();

  /** The number of observed leader changes. The first leader does not count. */
  get leaderChanges(): number {
    return this.changes;
  }

  /** Roles by address, as of the last round. */
  get members(): ReadonlyMap<string, string> {
    return this.roles;
  }

  recordRound(round: RuntimeRound): void {
    this.roles = new Map(round.members.map(({ address, role }) => [address, role]));
    this.recordLeader(round.leader);
  }

  /** Records the current leader. An empty address, meaning no leader, is ignored. */
  recordLeader(address: string): void {
    if (address === '' || address === this.lastLeader) return;
    if (this.lastLeader !== '') this.changes += 1;
    this.lastLeader = address;
  }
}
