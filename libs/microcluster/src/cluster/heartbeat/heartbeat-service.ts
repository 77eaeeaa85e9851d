/** Sends heartbeats while this member is the leader, and otherwise handles the leader's (protocol.md, "Heartbeats"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { performance } from '@microcluster/dqlite/internal/timers';
import { trustedOf } from '../../database/tables/members-table.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { MemberRow } from '../../database/tables/members-table.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import type { HeartbeatInfo } from '../../protocol/schemas.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { ClusterClock } from '../clock/cluster-clock.js';
import { runHookWithTimeout } from '../hooks/hook-timeout.js';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import type { RoleChange } from '../hooks/lifecycle-hooks.js';
import type { Tables } from '../records/core-tables.js';
import { trustFromTable } from '../records/trust-from-table.js';
import { decideReceive, heartbeatError, type HeartbeatSender } from './decide-receive.js';
import {
  decideRound,
  heartbeatInfoOf,
  newerSchema,
  roundError,
  type RoundInput,
  type RoundMember,
} from './decide-round.js';

/** The core tables, bound to one connection or transaction. */
type HeartbeatTables = Pick<Tables, 'members' | 'tokens'>;

/** Roles before and after a round, by member name. */
type RoleChanges = ReadonlyMap<string, RoleChange>;

export interface HeartbeatDeps {
  /** The heartbeat interval, in milliseconds. */
  readonly intervalMs: number;
  /** This member's current name and address. */
  readonly self: () => { readonly name: string; readonly address: string };
  /** The member and token tables. Both methods reject while the database is closed. */
  readonly coreTables: {
    read<T>(
      work: (tables: HeartbeatTables) => Promise<T>,
      options: { consistency: 'leader' },
    ): Promise<T>;
    write<T>(work: (tables: HeartbeatTables) => Promise<T>): Promise<T>;
  };
  readonly trust: {
    list(): readonly TrustedMember[];
    replace(members: readonly TrustedMember[]): Promise<void>;
  };
  /** Returns the leader's address according to the local node. */
  readonly leader: (signal: AbortSignal) => Promise<string | undefined>;
  /** Sends a heartbeat to the member at `address`; rejects unless it was accepted. */
  readonly send: (address: string, info: HeartbeatInfo, signal: AbortSignal) => Promise<unknown>;
  /** The table stores its time. */
  readonly clock: Pick<ClusterClock, 'now' | 'isObsolete'>;
  /** A monotonic clock for durations, in milliseconds. Default: `performance.now()`. */
  readonly monotonicMs?: () => number;
  /**
   * The `heartbeat` hook. The leader calls it after each round with every member's old and new role, and waits for it
   * for at most two intervals.
   */
  readonly onRound?: (roles: RoleChanges, signal: AbortSignal) => Promise<void>;
  /**
   * Called when the cluster runs a newer schema than this member. Must return immediately (protocol.md, "Heartbeats").
   */
  readonly onNewerSchema?: (newest: SchemaVersions) => void;
  /** Receives the events that an operator should act on. */
  readonly logger: Pick<EventLogger, 'warn'>;
  /** The timeout for each member's response, in milliseconds. Default: the interval, but at least 2,000. */
  readonly sendTimeoutMs?: number;
}

/** The trigger of a round, from the engine's periodic role check. */
export type RoundTrigger = Pick<RoundInput, 'leaderAddress' | 'roles'>;

/** After this many missed heartbeats, a follower reads the member table itself. */
const MISSED_HEARTBEATS = 3;
/** The hook's timeout, in heartbeat intervals. */
const HOOK_INTERVALS = 2;
/** How long a shutdown waits for a round's statement. Without a quorum, the statement runs until its own deadline. */
const CLOSE_TIMEOUT_MS = 500;

/** The outcome of a trigger. */
export type RoundOutcome = 'done' | 'no-members' | 'too-early' | 'running';

export class HeartbeatService {
  private readonly closing = new AbortController();
  private running: Promise<RoundOutcome> | undefined;
  /** When the last round or heartbeat succeeded, from the monotonic clock. */
  private last: number | undefined;
  private readonly startedAt: number;
  private readonly monotonicMs: () => number;

  constructor(private readonly deps: HeartbeatDeps) {
    this.monotonicMs = deps.monotonicMs ?? (() => performance.now());
    this.startedAt = this.monotonicMs();
  }

  /**
   * Milliseconds since this member completed a round, or accepted a heartbeat of the leader; `undefined` before
   * the first.
   */
  get heartbeatAgeMs(): number | undefined {
    return this.last === undefined ? undefined : this.monotonicMs() - this.last;
  }

  /**
   * Handles `POST /core/internal/heartbeat`. A rejected request leaves the trust store unchanged.
   *
   * @param sender the client's identity, according to access control
   * @throws MicroclusterError 403 unless the sender is the leader (or, to begin a round, a client of the control
   * socket); 503 without a leader; 400 if the list lacks this member or the sender; 404 if this member has no row
   */
  async handle(info: HeartbeatInfo, sender: HeartbeatSender, signal: AbortSignal): Promise<void> {
    if (!info.begin_round) return this.receive(info, sender, signal);
    if (sender.kind !== 'local') throw roundError('not-local');
    const roles = new Map(Object.entries(info.dqlite_roles));
    await this.beginRound({ leaderAddress: info.leader_address, roles }, signal);
  }

  /**
   * Runs one round. A trigger during a running round is ignored.
   *
   * @throws MicroclusterError if this member is not the leader or not in the member table; any error of the database or
   * the hook
   */
  async beginRound(trigger: RoundTrigger, signal: AbortSignal): Promise<RoundOutcome> {
    if (this.running !== undefined) return 'running';
    const round = this.round(trigger, anySignal(signal, this.closing.signal));
    this.running = round;
    try {
      return await round;
    } finally {
      this.running = undefined;
    }
  }

  /**
   * Call this periodically on a follower. If no heartbeat has been accepted for a while, it updates the trust store
   * from the member table ({@link trustFromTable}). It also checks for a newer schema, because a leader that waits for
   * an upgrade sends no heartbeats.
   */
  async checkMissedHeartbeats(): Promise<void> {
    const { deps } = this;
    const silence = this.monotonicMs() - (this.last ?? this.startedAt);
    if (silence < MISSED_HEARTBEATS * deps.intervalMs) return;
    const rows = await this.readRows();
    const { name } = deps.self();
    await trustFromTable(name, rows, deps.trust);
    const own = rows.find((row) => row.name === name);
    const newer = own === undefined ? undefined : newerSchema(own, rows);
    if (newer !== undefined) deps.onNewerSchema?.(newer);
  }

  /** Aborts the running round without waiting for its hook, and starts no more rounds. */
  async close(): Promise<void> {
    this.closing.abort(
      new DOMException('Heartbeats stopped because the database is closing', 'AbortError'),
    );
    if (this.running === undefined) return;
    await untilAbort(this.running, timeLimit(CLOSE_TIMEOUT_MS)).catch(() => undefined);
  }

  private async round(trigger: RoundTrigger, signal: AbortSignal): Promise<RoundOutcome> {
    signal.throwIfAborted();
    const { deps } = this;
    const self = deps.self();
    const now = deps.clock.now();
    const rows = await this.readRows();
    const decision = decideRound({ ...trigger, self, rows, now, intervalMs: deps.intervalMs });
    if (decision.kind === 'reject') throw roundError(decision.reason);
    if (decision.kind === 'skip') {
      // Trust all members now, because the previous leader may have admitted one.
      if (decision.reason === 'too-early') {
        await this.trustAllMembers(rows.map(trustedOf), self.name);
      }
      return decision.reason;
    }
    signal.throwIfAborted();
    await this.trustAllMembers(decision.trust, self.name);
    // The leader receives no heartbeats, so it must check for a newer schema here.
    if (decision.newer !== undefined) deps.onNewerSchema?.(decision.newer);

    const info = heartbeatInfoOf(decision, self.name, now);
    const responders = await mapWithLimit(decision.recipients, (member) =>
      this.sendTo(member, info, signal),
    );
    signal.throwIfAborted();
    const responded = new Set([self.name, ...responders.flat()]);
    await deps.coreTables.write(async ({ members, tokens }) => {
      await members.recordRound(
        decision.members.map(({ row, role }) => ({
          id: row.id,
          role,
          // A joiner may have written its first heartbeat since the rows were read.
          heartbeat: responded.has(row.name) ? now : undefined,
        })),
      );
      await tokens.reconcile();
      await tokens.purgeExpired((expiresAt) => deps.clock.isObsolete(expiresAt));
    });
    this.last = this.monotonicMs();
    await this.runHook(roleChanges(decision.members), signal);
    return 'done';
  }

  /** The next round corrects a stale read. */
  private readRows(): Promise<MemberRow[]> {
    return this.deps.coreTables.read(({ members }) => members.list(), { consistency: 'leader' });
  }

  /** The application's hook must not delay the next round or a shutdown indefinitely. */
  private async runHook(roles: RoleChanges, signal: AbortSignal): Promise<void> {
    const { intervalMs, onRound, logger } = this.deps;
    if (onRound === undefined) return;
    const timeout = { hook: 'heartbeat', timeoutMs: HOOK_INTERVALS * intervalMs, signal } as const;
    try {
      await runHookWithTimeout(timeout, (bounded) => onRound(roles, bounded));
    } catch (error) {
      if (!isMicroclusterError(error, 'HOOK_TIMEOUT')) throw error;
      logger.warn({ event: 'hook-abandoned', error });
    }
  }

  /**
   * A member may be admitted between reading the table and replacing the trust store, so the table is read again until
   * both agree.
   */
  private async trustAllMembers(wanted: readonly TrustedMember[], self: string): Promise<void> {
    for (let list = wanted, attempt = 0; attempt < 5; attempt += 1) {
      await this.replaceTrust(list);
      const rows = await this.readRows();
      const latest = rows.map(trustedOf);
      if (sameMembers(latest, list) || !latest.some((member) => member.name === self)) return;
      list = latest;
    }
  }

  private async receive(
    info: HeartbeatInfo,
    sender: HeartbeatSender,
    signal: AbortSignal,
  ): Promise<void> {
    const { deps } = this;
    if (sender.kind !== 'member') throw heartbeatError('not-authorized');
    const leader = await deps.leader(signal);
    const rows = await this.readRows();
    const decision = decideReceive({
      self: deps.self().name,
      sender,
      leader,
      info,
      rows,
      trusted: deps.trust.list(),
    });
    if (decision.kind === 'reject') throw heartbeatError(decision.reason);
    await this.replaceTrust(decision.trust);
    this.last = this.monotonicMs();
    if (decision.newer !== undefined) deps.onNewerSchema?.(decision.newer);
  }

  /** Returns a list with the member's name if it responded, or an empty list. */
  private async sendTo(
    { row }: RoundMember,
    info: HeartbeatInfo,
    signal: AbortSignal,
  ): Promise<string[]> {
    const { deps } = this;
    const timeout = deps.sendTimeoutMs ?? Math.max(deps.intervalMs, 2_000);
    try {
      await deps.send(row.address, info, anySignal(signal, timeLimit(timeout)));
      return [row.name];
    } catch (error) {
      if (!signal.aborted) deps.logger.warn({ event: 'heartbeat-failed', member: row.name, error });
      return [];
    }
  }

  private async replaceTrust(members: readonly TrustedMember[]): Promise<void> {
    if (!sameMembers(members, this.deps.trust.list())) await this.deps.trust.replace(members);
  }
}

function roleChanges(members: readonly RoundMember[]): RoleChanges {
  return new Map(members.map(({ row, role }) => [row.name, { old: row.role, new: role }]));
}

/** Whether two lists hold the same members, in any order. */
function sameMembers(some: readonly TrustedMember[], others: readonly TrustedMember[]): boolean {
  const [left, right] = [some, others].map((list) => list.map(keyOf).sort());
  return JSON.stringify(left) === JSON.stringify(right);
}

function keyOf({ name, address, certificate }: TrustedMember): string {
  return JSON.stringify([name, address, certificate]);
}
