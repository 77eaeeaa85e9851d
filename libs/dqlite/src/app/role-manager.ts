/** The cluster maintenance that a member performs in each round of the background loop. */
import { performance } from 'node:perf_hooks';
import { anySignal } from '../any-signal.js';
import { isDqliteError } from '../errors/index.js';
import { isSmallCluster } from '../cluster-size.js';
import type { NodeInfo } from '../values.js';
import { Absence } from './absence.js';
import { callLeader, type ClusterView, type LeaderSession } from './leader-session.js';
import { storeMembers, takeStep, targetsFor, type MemberContext } from './member-context.js';
import {
  awaitedStandBys,
  decideAdjust,
  decideAssume,
  hasAllRoles,
  hasVacancyFor,
  isLeaving,
  lacksLog,
  loadLog,
  needsSecondVoter,
  type RoleTargets,
} from './roles/index.js';
import { timeLimit } from '../time-limit.js';
import { sleep } from '../timers.js';
import { untilAbort } from '../until-abort.js';

/** The delay before the next round while the leader does not list both itself and this node. */
const RETRY_MS = 1000;
/**
 * How long a starting node retries while another role change conflicts with its own, and the delay between attempts.
 */
const CONFLICT_TIMEOUT_MS = 10_000;
const CONFLICT_RETRY_MS = 100;
/** How long a round waits for a new stand-by. A later round promotes one that takes longer. */
const LOAD_WAIT_MS = 2_000;
/** Raft's election timeout as a multiple of the network latency (dqlite-protocol.md, "Go members"). */
const ELECTION_TIMEOUT_LATENCIES = 15;
/** How many spares of a large cluster the leader probes in one round, while all roles are filled. */
const SPARES_PER_ROUND = 4;

export interface RoleManagerOptions {
  readonly context: MemberContext;
  /** Whether the node still has to be added to the cluster. */
  readonly joining: boolean;
  readonly onReady: (self: NodeInfo) => void;
  readonly onRemoved: () => void;
}

export class RoleManager {
  readonly #options: RoleManagerOptions;
  #isJoining: boolean;
  #isReady = false;
  readonly #absence: Absence;
  /** The members that were listed in the previous round. Any other member has just joined. */
  #settled: ReadonlySet<bigint> = new Set();

  /** Counts the spares that have had their turn to be probed. */
  #probedSpares = 0;

  constructor(options: RoleManagerOptions) {
    this.#options = options;
    this.#isJoining = options.joining;
    const { networkLatencyMs } = options.context.options;
    this.#absence = new Absence(2 * ELECTION_TIMEOUT_LATENCIES * networkLatencyMs);
  }

  /** Runs one round, and returns the milliseconds until the next. */
  async run(signal: AbortSignal): Promise<number> {
    const { context } = this.#options;
    await context.weight.renew(signal);
    const view = await callLeader(context, signal, (session) =>
      this.#syncWithLeader(session, signal),
    );
    if (view === undefined) return RETRY_MS;
    if (!this.#isReady) {
      this.#isReady = true;
      this.#options.onReady(view.members.find(({ id }) => id === context.id) ?? view.leader);
    } else {
      await this.#callHook(view, signal);
    }
    return context.options.adjustIntervalMs;
  }

  /** Returns the cluster after this round's changes, or `undefined` if this node is not listed. */
  async #syncWithLeader(
    session: LeaderSession,
    signal: AbortSignal,
  ): Promise<ClusterView | undefined> {
    const { context } = this.#options;
    if (this.#isJoining) await this.#join(session);
    const view = await session.view();
    if (view === undefined) return undefined;
    const listed = new Set(view.members.map(({ id }) => id));
    const isListed = listed.has(context.id);
    if (this.#absence.observe(isListed, performance.now())) this.#options.onRemoved();
    if (!isListed) return undefined;
    await storeMembers(context, view.members);
    const isChanged = await this.#changeRoles(session, view, signal);
    this.#settled = listed;
    if (!isChanged) return view;
    const changed = await session.view();
    if (changed !== undefined) await storeMembers(context, changed.members);
    return changed ?? view;
  }

  /** A starting spare assumes a vacant role, and later the leader adjusts all roles. Returns whether any may have changed. */
  async #changeRoles(
    session: LeaderSession,
    view: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { context } = this.#options;
    const { id } = context;
    const mayChange = this.#isReady
      ? view.leader.id === id
      : hasVacancyFor(view.members, id, context.options);
    if (!mayChange) return this.#leaveUnsupportedRole(session, view);
    let targets = await targetsFor(context, view.members, signal);
    if (view.members.length === 2 && !(await session.supportsOnlyStandBy())) {
      targets = { ...targets, standBys: 0 };
    }
    return this.#isReady
      ? (await this.#mayNeedChange(session, view, targets)) &&
          this.#adjust(session, targets, signal)
      : this.#assume(session, targets, signal);
  }

  /** A Go leader does not demote its stand-by, which a rollback or a compaction has left. */
  async #leaveUnsupportedRole(session: LeaderSession, view: ClusterView): Promise<boolean> {
    const { context } = this.#options;
    const selfAsStandBy = <Node extends NodeInfo>(nodes: readonly Node[]): Node | undefined =>
      nodes.length === 2
        ? nodes.find(({ id, role }) => id === context.id && role === 'stand-by')
        : undefined;
    if (!this.#isReady || !selfAsStandBy(view.members)) return false;
    if (await session.supportsOnlyStandBy()) return false;
    const { members } = await session.states();
    const self = selfAsStandBy(members);
    // A voter that is stopping hands over to this node, and a refresh after a compaction needs the snapshot first.
    if (self === undefined || lacksLog(self) || members.some(isLeaving)) return false;
    const reason = "the leader's engine does not support the stand-by of an only voter";
    try {
      await takeStep(context, session, { role: 'spare', candidates: [self], reason });
    } catch (error) {
      if (!isDqliteError(error, 'BUSY', 'MEMBERSHIP', 'TIMEOUT')) throw error;
      context.emit({ type: 'round-failed', error });
    }
    return true;
  }

  async #join(session: LeaderSession): Promise<void> {
    const { id, address, directory, emit } = this.#options.context;
    await session.add(id, address);
    await directory.markJoined();
    this.#isJoining = false;
    emit({ type: 'joined', leader: session.address });
  }

  /**
   * Assumes a vacant role, and returns whether any role may have changed. Future voters first load the log as stand-bys.
   * If that takes long, this node starts as a stand-by, and the leader promotes them later.
   */
  async #assume(
    session: LeaderSession,
    targets: RoleTargets,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { context } = this.#options;
    let timeout = timeLimit(CONFLICT_TIMEOUT_MS);
    let hasWaited = false;
    for (let isRepeated = false; ; isRepeated = true) {
      // All members may start at once, so they probe the other spares only if they have to.
      let { members } = await session.states(
        ({ id, role }) => role !== 'spare' || id === context.id,
      );
      if (needsSecondVoter(members)) ({ members } = await session.states());
      const steps = decideAssume(members, context.id, targets);
      const loading = steps
        .flatMap(({ role, candidates }) => (role === 'voter' ? candidates.slice(0, 1) : []))
        .filter(lacksLog);
      try {
        if (loading.length === 0) {
          for (const step of steps) await takeStep(context, session, step);
          // The only other copy should exist when the join returns, unless the database is large.
          if (members.length === 2 && steps[0]) {
            await session.untilLoaded(steps[0].candidates, LOAD_WAIT_MS);
          }
          return isRepeated || steps.length > 0;
        }
        if (hasWaited) return true;
        for (const step of loading.flatMap((node) => loadLog([node]) ?? [])) {
          await takeStep(context, session, step);
        }
        await session.untilLoaded(loading);
        hasWaited = true;
        timeout = timeLimit(CONFLICT_TIMEOUT_MS);
        continue;
      } catch (error) {
        if (timeout.aborted || !isDqliteError(error, 'BUSY', 'MEMBERSHIP')) {
          // A failure to promote the second voter must not block this node's start. The leader's adjustment does the
          // rest.
          if (steps.length === 1 || !isDqliteError(error)) throw error;
          return true;
        }
      }
      // Retry after a pause, because the leader's adjustment may be making the same change.
      await sleep(CONFLICT_RETRY_MS, { signal });
    }
  }

  /**
   * Each probe costs the leader a handshake. While all roles are filled, a spare matters only for its failure domain, so
   * the spares of a large cluster take turns.
   */
  async #mayNeedChange(
    session: LeaderSession,
    { members }: ClusterView,
    targets: RoleTargets,
  ): Promise<boolean> {
    if (isSmallCluster(members.length)) return true;
    const { id: self } = this.#options.context;
    const spares = members.filter(({ id, role }) => role === 'spare' && this.#settled.has(id));
    const first = this.#probedSpares;
    this.#probedSpares += SPARES_PER_ROUND;
    const skipped = spares.filter((_, at) => (at + first) % spares.length >= SPARES_PER_ROUND);
    const view = await session.states(({ id }) => !skipped.some((spare) => spare.id === id));
    return (
      !hasAllRoles(view.members, targets) || decideAdjust(view.members, self, targets) !== undefined
    );
  }

  /** Adjusts roles, one change at a time, until they match the targets. Returns whether it changed anything. */
  async #adjust(
    session: LeaderSession,
    targets: RoleTargets,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { context } = this.#options;
    // Enough for any adjustment. If the cluster keeps changing meanwhile, the next round continues.
    const maxChanges = 4 * context.members.length;
    for (let changes = 0; changes < maxChanges; changes += 1) {
      signal.throwIfAborted();
      const view = await session.states();
      const step = decideAdjust(view.members, context.id, targets, this.#settled);
      if (step === undefined) {
        const awaited = awaitedStandBys(view.members);
        if (awaited.length > 0 && (await session.untilLoaded(awaited, LOAD_WAIT_MS))) continue;
        return changes > 0;
      }
      try {
        await this.#withHook(takeStep(context, session, step), view, signal);
      } catch (error) {
        // Ignore a member that responds but cannot replicate the log, so that the round and its hook complete.
        if (!isDqliteError(error, 'BUSY', 'MEMBERSHIP', 'TIMEOUT')) throw error;
        context.emit({ type: 'round-failed', error });
        return changes > 0;
      }
    }
    return true;
  }

  /**
   * Waits for a change, which may have to copy the whole database first, and keeps calling the hook at the usual
   * interval.
   */
  async #withHook(change: Promise<unknown>, view: ClusterView, signal: AbortSignal): Promise<void> {
    const { adjustIntervalMs } = this.#options.context.options;
    const isDone = () => untilAbort(change, anySignal(signal, timeLimit(adjustIntervalMs)));
    while (!(await isDone()) && !signal.aborted) await this.#callHook(view, signal);
    await change;
  }

  /** Waits for the application's hook, until `signal` aborts. */
  async #callHook(view: ClusterView, signal: AbortSignal): Promise<void> {
    const { options, id, emit } = this.#options.context;
    const { onRound } = options;
    if (onRound === undefined) return;
    try {
      const round = { ...view, isLeader: view.leader.id === id, signal };
      await untilAbort(Promise.resolve(onRound(round)), signal);
    } catch (error) {
      emit({ type: 'hook-failed', error });
    }
  }
}
