/**
 * Decides when a member may run its update program. One member at a time holds this lock, to keep the quorum. The
 * program may only trigger the restart, so the lock is held until that restart, or until it fails.
 */
import { randomUUID } from 'node:crypto';
import { performance } from '@microcluster/dqlite/internal/timers';
import { MembersTable, type MemberRow } from '../../database/tables/members-table.js';
import { PendingRestoresTable } from '../../database/tables/pending-restores-table.js';
import { UpdateLockTable, type UpdateLock } from '../../database/tables/update-lock-table.js';
import { UpdateTable } from '../../database/tables/update-table.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile } from '../../state/state-file.js';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import type { Peers } from '../peers/peers.js';
import { hasNode, mayStillRestart, neededForQuorum, type Nodes } from './restart-quorum.js';

/** How long one turn, or one member that is not ready or lags, delays a member that the quorum does not need. */
export const OBSTACLE_TIMEOUT_MS = 10 * 60_000;

/** The highest version of the application's schema with which this member has served. */
const newestServed = new StateFile<number>({
  entry: STATE_LAYOUT.newestServed,
  format: { parse: (text) => Number(text) || 0, stringify: (version) => `${version}\n` },
  onCorrupt: { action: 'ignore' },
});

/** `waiting`: the member waits for the others to be upgraded. */
export type PeerState = 'ready' | 'waiting' | 'unavailable';

/** What a member waits for before it runs its program. */
export interface Deferral {
  readonly reason: string;
  /** Whether the timeout has passed, so that the member now waits without one. */
  readonly overdue: boolean;
}

interface Obstacle {
  /** Identifies it across attempts. */
  readonly id: string;
  readonly reason: string;
  /** The member that does not count toward the quorum because of it. */
  readonly member: MemberRow | undefined;
}

export interface AutoUpdateLockDeps {
  readonly identity: { readonly name: string };
  readonly databasePath: string;
  /** Runs an idempotent transaction. */
  readonly transaction: <T>(
    work: (executor: SqlExecutor) => Promise<T>,
    signal: AbortSignal,
  ) => Promise<T>;
  readonly stateOf: (member: MemberRow, signal: AbortSignal) => Promise<PeerState>;
  /** Asks the leader which nodes do not store new entries in time. Returns `undefined` without a leader. */
  readonly lagging: (signal: AbortSignal) => Promise<Nodes | undefined>;
  readonly voters: (signal: AbortSignal) => Promise<Nodes>;
  readonly logger: Pick<EventLogger, 'warn'>;
  /** A monotonic clock, in milliseconds. Default: `performance.now()`. */
  readonly monotonicMs?: () => number;
}

export class AutoUpdateLock {
  /** Set while {@link acquire} waits. */
  deferral: Deferral | undefined;
  private loggedReason = '';

  constructor(private readonly deps: AutoUpdateLockDeps) {}

  /** Call this when the member begins to serve. @param version the number of the application's migrations */
  async recordStart(version: number, signal: AbortSignal): Promise<void> {
    const { databasePath } = this.deps;
    const served = (await newestServed.read(databasePath)) ?? 0;
    if (version > served) await newestServed.write(databasePath, version);
    const { identity, transaction } = this.deps;
    await transaction(async (executor) => {
      // After a restore, the turn lasts until the application has started too.
      if ((await new PendingRestoresTable(executor).read(identity.name)) === undefined)
        await new UpdateLockTable(executor).release(identity.name);
    }, signal);
  }

  /**
   * Waits until this member may run its program.
   *
   * @param pause runs before each attempt. A random duration keeps a failing member from getting every turn.
   * @returns `false` if this member must not be upgraded
   */
  async acquire(pause: () => Promise<void>, signal: AbortSignal): Promise<boolean> {
    const { identity, transaction, monotonicMs = () => performance.now() } = this.deps;
    let firstSeen = new Map<string, number>();
    using cleanup = new DisposableStack();
    cleanup.defer(() => (this.deferral = undefined));
    for (;;) {
      await pause();
      const { rows, turn, rollout } = await transaction(
        async (executor) => ({
          rows: await new MembersTable(executor).list(),
          turn: await new UpdateLockTable(executor).read(),
          rollout: await new UpdateTable(executor).activeVersion(),
        }),
        signal,
      );
      const own = rows.find(({ name }) => name === identity.name);
      // A rollout installs the release itself, and restarts the members in its own order.
      if (own === undefined || rollout !== undefined || !(await this.needsUpgrade(own, rows)))
        return false;
      const obstacles = await this.findObstacles(own, rows, turn, signal);
      const [now, earlier] = [monotonicMs(), firstSeen];
      firstSeen = new Map(obstacles.map(({ id }) => [id, earlier.get(id) ?? now]));
      const recent = obstacles.find(
        ({ id }) => now - (earlier.get(id) ?? now) < OBSTACLE_TIMEOUT_MS,
      );
      const reason = recent?.reason ?? (await this.quorumObstacle(own, rows, obstacles, signal));
      if (reason !== undefined) {
        this.deferral = { reason, overdue: recent === undefined };
        this.logDeferral(reason);
        continue;
      }
      const next = { id: randomUUID(), member: own.name };
      if (await transaction((sql) => new UpdateLockTable(sql).replace(turn, next), signal))
        return true;
    }
  }

  /** Ends this member's turn, if it has one. */
  release(signal: AbortSignal): Promise<void> {
    const { identity, transaction } = this.deps;
    return transaction((executor) => new UpdateLockTable(executor).release(identity.name), signal);
  }

  /** A member that waits for an upgrade is no obstacle: it votes, and its turn has ended. */
  private async findObstacles(
    own: MemberRow,
    rows: readonly MemberRow[],
    turn: UpdateLock | undefined,
    signal: AbortSignal,
  ): Promise<Obstacle[]> {
    const others = rows.filter((row) => row !== own);
    const states = await mapWithLimit(others, (row) => this.deps.stateOf(row, signal));
    // Unless the leader responds, any member may lag.
    const lagging = (await this.deps.lagging(signal).catch(() => undefined)) ?? others;
    signal.throwIfAborted();
    const obstacles = others.flatMap((member, at): Obstacle[] => {
      const { name: id } = member;
      if (states[at] === 'unavailable') return [{ id, member, reason: `${id} is not ready` }];
      const reason = `${id} has not stored the latest entries`;
      return hasNode(lagging, member) ? [{ id, member, reason }] : [];
    });
    const at = others.findIndex(({ name }) => name === turn?.member);
    if (turn === undefined || states[at] === 'waiting') return obstacles;
    const member = others.find((row) => mayStillRestart(row, turn, rows));
    return [{ id: turn.id, member, reason: `${turn.member} is being upgraded` }, ...obstacles];
  }

  private async quorumObstacle(
    own: MemberRow,
    rows: readonly MemberRow[],
    obstacles: readonly Obstacle[],
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const reasonOf = (row: MemberRow) => obstacles.find(({ member }) => member === row)?.reason;
    const needed = await neededForQuorum(
      rows.filter((row) => row !== own),
      await this.deps.voters(signal),
      (row) => reasonOf(row) === undefined,
    );
    if (needed.length === 0) return undefined;
    return `the quorum needs this member while ${needed.map(reasonOf).join(' and ')}`;
  }

  private async needsUpgrade(own: MemberRow, rows: readonly MemberRow[]): Promise<boolean> {
    if (rows.some((row) => row.schemaInternal > own.schemaInternal)) return true;
    const newest = Math.max(...rows.map((row) => row.schemaExternal));
    if (newest === own.schemaExternal) return false;
    const served = (await newestServed.read(this.deps.databasePath)) ?? 0;
    if (newest > served) return true;
    this.logDeferral(
      `this member was rolled back from schema version ${served}; upgrade it manually`,
    );
    return false;
  }

  private logDeferral(reason: string): void {
    if (reason !== this.loggedReason)
      this.deps.logger.warn({ event: 'schema-update-deferred', reason });
    this.loggedReason = reason;
  }
}

/** Uses only endpoints that Go members have too. @throws the reason of `signal` */
export async function peerState(
  peers: Pick<Peers, 'with'>,
  { name, address }: MemberRow,
  signal: AbortSignal,
): Promise<PeerState> {
  try {
    await peers.with(address, (client) => client.ready({ signal }));
    return 'ready';
  } catch {
    const list = await peers
      .with(address, (client) => client.clusterMembers({ signal }))
      .catch(() => []);
    signal.throwIfAborted();
    const isWaiting = list.some((member) => member.name === name && member.status === 'UPGRADING');
    return isWaiting ? 'waiting' : 'unavailable';
  }
}
