/** While this member is the leader, removes the leftovers of failed joins and interrupted removals. */
import { performance } from 'node:perf_hooks';
import type { RuntimeRound } from '../../database/engine/database-runtime.js';
import { isClientError } from '../../errors/client-error.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { HookLimit } from '../hooks/hook-timeout.js';
import type { CoreTables } from '../records/core-tables.js';
import type { MembershipQueue } from '../records/membership-queue.js';
import {
  decideReaping,
  isStillSuspect,
  type GracePeriods,
  type Suspect,
} from './decide-reaping.js';
import type { RemovalTarget } from './decide-removal.js';
import type { RemovalCallsDeps } from './removal-calls.js';
import { RemovalSteps, type RemovalDeps } from './removal-steps.js';

/** A suspect's grace periods in heartbeat rounds. */
const ABSENT_ROUNDS = 6;
const UNFINISHED_ROUNDS = 30;
/** Reaping spends the joiner's token, so a crashed joiner needs time to restart, however short the rounds are. */
const MIN_GRACE_MS = 60_000;
/** A suspect must time out in this many consecutive checks, because an overloaded machine responds late. */
const MAX_PROBE_TIMEOUTS = 3;

export interface ReaperDeps extends Pick<
  RemovalCallsDeps,
  'args' | 'identity' | 'runtime' | 'peers'
> {
  readonly calls: RemovalDeps['calls'];
  readonly state: RemovalDeps['state'];
  readonly failpoints: RemovalDeps['failpoints'];
  readonly args: Pick<ParsedDaemonArgs, 'heartbeatIntervalMs' | 'timeouts' | 'stateDir'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly logger: EventLogger;
  readonly queue: MembershipQueue;
  /** A monotonic clock, in milliseconds. Default: `performance.now()`. */
  readonly now?: () => number;
}

/** Checks once per heartbeat round. */
export class Reaper {
  private since: ReadonlyMap<string, number> = new Map();
  /** The number of consecutive checks in which each suspect has timed out. */
  private readonly silences = new Map<string, number>();
  private abandoned = new Set<string>();
  private running: Promise<void> | undefined;
  private readonly gracePeriods: GracePeriods;
  private readonly now: () => number;

  constructor(private readonly deps: ReaperDeps) {
    this.now = deps.now ?? (() => performance.now());
    const interval = deps.args.heartbeatIntervalMs;
    this.gracePeriods = {
      absentMs: Math.max(MIN_GRACE_MS, ABSENT_ROUNDS * interval),
      unfinishedMs: Math.max(MIN_GRACE_MS, UNFINISHED_ROUNDS * interval),
    };
  }

  /**
   * Starts a check after a round that this member led. Failures are logged, and retried after the next round.
   *
   * @returns a promise that resolves when the check is finished, and never rejects. The calling loop must not await it,
   * because a removal pauses that loop.
   */
  check(round: RuntimeRound, signal: AbortSignal): Promise<void> {
    this.running ??= this.reap(round, signal)
      .catch((error: unknown) => {
        if (!signal.aborted) this.deps.logger.warn({ event: 'reaping-failed', error });
      })
      .finally(() => {
        this.running = undefined;
      });
    return this.running;
  }

  /**
   * Ends the grace period of the unfinished join of `name` at the next check, because that machine has rolled it back.
   * The check still probes the joiner first, so a wrong or outdated report cannot remove a running one.
   */
  reportAbandoned(name: string): void {
    this.abandoned.add(name);
  }

  private async reap(round: RuntimeRound, signal: AbortSignal): Promise<void> {
    const { coreTables, identity } = this.deps;
    const { abandoned } = this;
    this.abandoned = new Set();
    const rows = await coreTables.read(({ members }) => members.list(), { consistency: 'leader' });
    const now = this.now();
    const { since, due, early } = decideReaping({
      self: identity.address,
      rows,
      nodes: round.members,
      since: this.since,
      now,
      gracePeriods: this.gracePeriods,
      abandoned,
    });
    this.since = since;
    // A slow join has not failed. Restarting the period also gives a machine that reboots right after joining time to
    // return.
    for (const suspect of early) {
      if (suspect.name !== undefined && (await this.isAlive(suspect, signal)))
        this.clearSuspicion(suspect);
    }
    for (const suspect of due) {
      const state = suspect.name === undefined ? 'gone' : await this.stateOf(suspect, signal);
      if (state === 'alive') this.clearSuspicion(suspect);
      if (state === 'gone') await this.remove(suspect, signal);
    }
  }

  private clearSuspicion({ key }: Suspect): void {
    this.since = new Map([...this.since, [key, this.now()]]);
  }

  private async isAlive({ address }: Suspect, signal: AbortSignal): Promise<boolean> {
    return (await this.failureOf(address, signal)) === undefined;
  }

  private async stateOf(
    { key, address }: Suspect,
    signal: AbortSignal,
  ): Promise<'alive' | 'silent' | 'gone'> {
    const silences = (this.silences.get(key) ?? 0) + 1;
    this.silences.delete(key);
    const failure = await this.failureOf(address, signal);
    if (failure === undefined) return 'alive';
    if (!isClientError(failure, 'TIMEOUT') || silences >= MAX_PROBE_TIMEOUTS) return 'gone';
    this.silences.set(key, silences);
    return 'silent';
  }

  /**
   * Probes a joiner, which listens with the cluster certificate during its join. Returns the error if it does not
   * respond.
   */
  private async failureOf(address: string, signal: AbortSignal): Promise<unknown> {
    const { peers, args } = this.deps;
    try {
      await peers.with(address, (client) =>
        client.serverInfo({ signal, timeoutMs: args.timeouts.probe }),
      );
      return undefined;
    } catch (error) {
      return isClientError(error, 'REPLIED') ? undefined : error;
    }
  }

  private async remove(suspect: Suspect, signal: AbortSignal): Promise<void> {
    const { args, queue, runtime, logger } = this.deps;
    const { name, address, nodeId } = suspect;
    const hookLimit = (): HookLimit => ({ timeoutMs: args.timeouts.request });
    const steps = new RemovalSteps(this.deps, { force: true, signal, hookLimit });
    const removed = await queue.run(async (): Promise<RemovalTarget | undefined> => {
      // Check again, because the member may have started a new join under the same name during the probe and the queue.
      if (!isStillSuspect(suspect, await this.currentRecords(signal))) return undefined;
      logger.warn({ event: 'member-reaped', member: name, address, node: nodeId });
      if (name === undefined) {
        if (nodeId !== undefined) await runtime.opened.removeMember(nodeId, signal);
        return undefined;
      }
      // A retry runs no `preRemove` hook, so the preparation is only a probe.
      const target = { name, address, nodeId, isRetry: true };
      await steps.prepare(target);
      await steps.remove(target);
      return target;
    }, signal);
    if (removed !== undefined) await steps.finish(removed);
  }

  private async currentRecords(signal: AbortSignal) {
    const { coreTables, identity, runtime } = this.deps;
    const rows = await coreTables.read(({ members }) => members.list());
    return { self: identity.address, rows, nodes: await runtime.opened.members(signal) };
  }
}
