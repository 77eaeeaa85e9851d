/**
 * Decides when a member may run its update program. In an online upgrade, one member at a time holds this lock, to keep
 * the quorum. The program may only trigger the restart, so the lock is held until that restart, or until it fails.
 */
import { randomUUID } from 'node:crypto';
import { performance } from '@microcluster/dqlite/internal/timers';
import { MembersTable, type MemberRow } from '../../database/tables/members-table.js';
import { PendingRestoresTable } from '../../database/tables/pending-restores-table.js';
import { UpdateLockTable } from '../../database/tables/update-lock-table.js';
import type { EventLogger } from '../../errors/log-events.js';
import { sameAddress } from '../../protocol/address.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile } from '../../state/state-file.js';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import type { Peers } from '../peers/peers.js';

/** How long one turn, or one member that is not ready or lags, delays this member. */
export const OBSTACLE_TIMEOUT_MS = 10 * 60_000;

/** The highest version of the application's schema with which this member has served. */
const newestServed = new StateFile<number>({
  entry: STATE_LAYOUT.newestServed,
  format: { parse: (text) => Number(text) || 0, stringify: (version) => `${version}\n` },
  onCorrupt: { action: 'ignore' },
});

/** `waiting`: the member waits for the others to be upgraded. */
export type PeerState = 'ready' | 'waiting' | 'unavailable';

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
  readonly lagging?: (
    signal: AbortSignal,
  ) => Promise<readonly { readonly address: string }[] | undefined>;
  readonly logger: Pick<EventLogger, 'warn'>;
  /** A monotonic clock, in milliseconds. Default: `performance.now()`. */
  readonly monotonicMs?: () => number;
}

export class AutoUpdateLock {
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
    const { identity, transaction, stateOf, monotonicMs = () => performance.now() } = this.deps;
    let firstSeen = new Map<string, number>();
    for (;;) {
      await pause();
      const { rows, turn } = await transaction(
        async (executor) => ({
          rows: await new MembersTable(executor).list(),
          turn: await new UpdateLockTable(executor).read(),
        }),
        signal,
      );
      const own = rows.find(({ name }) => name === identity.name);
      if (own === undefined || !(await this.needsUpgrade(own, rows))) return false;
      const others = rows.filter((row) => row !== own);
      const states = await mapWithLimit(others, (row) => stateOf(row, signal));
      // Take no lock in a waiting upgrade. No member becomes ready before the last has restarted, so none would release it.
      if (states.includes('waiting')) return true;

      const behind = await this.laggingAmong(others, signal);
      const obstacles = others.flatMap((row, at) => {
        const { name: id } = row;
        if (states[at] !== 'ready') return { id, reason: `${id} is not ready` };
        return behind.includes(row)
          ? { id, reason: `${id} has not stored the latest entries` }
          : [];
      });
      if (turn) obstacles.unshift({ id: turn.id, reason: `${turn.member} is being upgraded` });
      const [now, earlier] = [monotonicMs(), firstSeen];
      firstSeen = new Map(obstacles.map(({ id }) => [id, earlier.get(id) ?? now]));
      const obstacle = obstacles.find(
        ({ id }) => now - (earlier.get(id) ?? now) < OBSTACLE_TIMEOUT_MS,
      );
      if (obstacle !== undefined) {
        this.logDeferral(obstacle.reason);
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

  /** Unless the leader responds, any member may lag. */
  private async laggingAmong(
    rows: readonly MemberRow[],
    signal: AbortSignal,
  ): Promise<readonly MemberRow[]> {
    if (this.deps.lagging === undefined) return [];
    const nodes = await this.deps.lagging(signal).catch(() => undefined);
    signal.throwIfAborted();
    return rows.filter(
      ({ address }) => nodes?.some((it) => sameAddress(it.address, address)) ?? true,
    );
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
