/** Decides when a member may restart after a restore. It shares the lock of `SCHEMA_UPDATE`, which restarts members too. */
import { randomUUID } from 'node:crypto';
import { performance } from '@microcluster/dqlite/internal/timers';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import { OBSTACLE_TIMEOUT_MS, peerState } from '../../cluster/upgrade/auto-update-lock.js';
import { hasNode, mayStillRestart, neededForQuorum } from '../../cluster/upgrade/restart-quorum.js';
import type { MemberRow } from '../../database/tables/members-table.js';
import type { UpdateLock } from '../../database/tables/update-lock-table.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { fetchLagging } from '../doctor/member-summary.js';

export interface RestartTurnDeps {
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly peers: Pick<Peers, 'with'>;
}

export class RestartTurn {
  /** The last turn that another attempt has found, and since when, on the monotonic clock. */
  private seen: { readonly id: string; readonly since: number } | undefined;

  constructor(private readonly deps: RestartTurnDeps) {}

  /** Tries once to take the turn, which lasts until {@link release}. @returns the obstacle, if there is one */
  async acquire(signal: AbortSignal): Promise<string | undefined> {
    const { identity, coreTables, peers } = this.deps;
    const turn = await coreTables.read(({ updateLock }) => updateLock.read(), { signal });
    const rows = await coreTables.read(({ members }) => members.list(), { signal });
    const holder = rows.find(({ name }) => name === turn?.member);
    // This member's own turn is left from a write whose outcome it did not learn.
    if (turn !== undefined && holder !== undefined && holder.name !== identity.name) {
      if (this.seen?.id !== turn.id) this.seen = { id: turn.id, since: performance.now() };
      // Never take over from a member that has stayed down, because this one might not come back either.
      const isAbandoned =
        performance.now() - this.seen.since >= OBSTACLE_TIMEOUT_MS &&
        (await peerState(peers, holder, signal)) === 'ready';
      if (!isAbandoned) return `it is the turn of ${holder.name}`;
    }
    const needed = await this.awaitedMembers(rows, turn, signal);
    if (holder && needed.includes(holder.name)) return `it is the turn of ${holder.name}`;
    if (needed.length > 0) return `the quorum needs it until ${needed.join(' or ')} is ready`;
    const next = { id: randomUUID(), member: identity.name };
    const isTaken = await coreTables.write(({ updateLock }) => updateLock.replace(turn, next), {
      idempotent: true,
      signal,
    });
    return isTaken ? undefined : 'it is the turn of another member';
  }

  /** Ends this member's turn, if it has one. */
  release(signal: AbortSignal): Promise<void> {
    const { identity, coreTables } = this.deps;
    const options = { idempotent: true, signal };
    return coreTables.write(({ updateLock }) => updateLock.release(identity.name), options);
  }

  private async awaitedMembers(
    rows: readonly MemberRow[],
    turn: UpdateLock | undefined,
    signal: AbortSignal,
  ): Promise<string[]> {
    const { identity, runtime, peers } = this.deps;
    const { leader, members } = await runtime.opened.view(signal);
    if (leader === undefined) return ['a leader'];
    const lagging = await fetchLagging(peers, leader, signal);
    const needed = await neededForQuorum(
      rows.filter(({ name }) => name !== identity.name),
      members.filter(({ role }) => role === 'voter'),
      async (row) =>
        !hasNode(lagging, row) &&
        !mayStillRestart(row, turn, rows) &&
        (await peerState(peers, row, signal)) === 'ready',
    );
    return needed.map(({ name }) => name);
  }
}
