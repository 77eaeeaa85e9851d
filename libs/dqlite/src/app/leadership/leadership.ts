/** The one loop that transfers leadership by itself, and only to a voter with a strictly better rank. See DESIGN.md. */
import { anySignal } from '../../any-signal.js';
import { BackgroundLoop } from '../../background-loop.js';
import { IdleConnections } from '../../client/leader/idle-connections.js';
import { storesInTime } from '../../client/leader/replication.js';
import type { Replica } from '../../client/local/replica.js';
import { timeLimit } from '../../time-limit.js';
import { alignedMs, performance } from '../../timers.js';
import type { NodeInfo } from '../../values.js';
import { drainClients, hasLongCall, holdClients, pauseReads } from '../hold-clients.js';
import { callLeader, type LeaderSession } from '../leader-session.js';
import type { MemberContext } from '../member-context.js';
import { UNFIT_WEIGHT } from '../roles/index.js';
import { betterVoters, RANK, rankOf } from '../roles/leader-rank.js';
import { findSuccessors, observedUnfit, untilPromotionIsKnown } from '../transfer.js';
import { findBetterVoter } from './better-voter.js';
import { Settling, TransferBackoff } from './pacing.js';
import type { LeaderPreference, LeadershipPolicy } from './policy.js';

const INTERVAL_MS = 500;
/** How often a fit leader looks for the preferred voter: while the result is new, and once it has settled. */
const SURVEY_INTERVAL_MS = { settling: 1_000, settled: 5_000 };
const ROUND_TIMEOUT_MS = 30_000;
/** A leader whose own disk was slow declares that for this long, so that it does not get the leadership back at once. */
const SLOW_DISK_MS = 60_000;
const MAX_BACKOFF_MS = { required: 60_000, optional: 600_000 };

export interface LeadershipDeps {
  readonly context: MemberContext;
  readonly replica: Pick<Replica, 'isLeader' | 'reachesQuorum'>;
  /** The loop that adjusts roles. It runs until a successor has caught up, because it may have to promote that voter. */
  readonly roles: Pick<BackgroundLoop, 'pause'>;
}

export class Leadership {
  readonly loop = new BackgroundLoop({
    round: (signal) => this.#round(signal).then(() => alignedMs(INTERVAL_MS)),
    retryDelayMs: 2 * INTERVAL_MS,
    onError: (error) => this.#deps.context.policy.onFailure(error),
  });
  readonly #deps: LeadershipDeps;
  /** A leader without a better voter keeps probing, which must not cost a handshake each time. */
  readonly #connections = new IdleConnections();
  readonly #settling = new Settling<{
    readonly preferred: string | undefined;
    readonly members: readonly NodeInfo[];
  }>();
  readonly #lagging = new Settling<boolean>();
  readonly #required = new TransferBackoff(MAX_BACKOFF_MS.required);
  readonly #optional = new TransferBackoff(MAX_BACKOFF_MS.optional);
  #isReady = false;
  #nextSurveyAt = 0;
  #slowUntil = 0;
  /** When an operator made this member the leader, unless another has led since. */
  #pinnedAt: number | undefined;

  constructor(deps: LeadershipDeps) {
    this.#deps = deps;
  }

  /** Call this when the node has joined the cluster. Until then, the loop only declares the weight. */
  start(): void {
    this.#isReady = true;
    this.loop.wake();
  }

  use(policy: LeadershipPolicy): void {
    this.#deps.context.policy = policy;
    this.loop.wake();
  }

  /** Makes this member ignore the preference until another member leads, unless it is the preferred voter now. */
  pin(): void {
    const isPreferred = this.#deps.context.policy.preference?.isOwn() === true;
    this.#pinnedAt = isPreferred ? undefined : performance.now();
  }

  /** The voters that could take over from the current leader, best first. */
  successors(signal: AbortSignal): Promise<readonly NodeInfo[]> {
    const { context } = this.#deps;
    return callLeader(context, signal, (session) => findSuccessors(context, session, signal));
  }

  /** Whether a call has been running for so long that {@link pauseReads} would probably time out. */
  get isBusy(): boolean {
    return hasLongCall(this.#deps.context.clients);
  }

  /** See {@link pauseReads}. */
  pauseReads(): Promise<() => Promise<void>> {
    return pauseReads(this.#deps.context.clients);
  }

  async close(): Promise<void> {
    await this.loop.stop();
    this.#connections.close();
  }

  async #round(stop: AbortSignal): Promise<void> {
    const { address, policy } = this.#deps.context;
    const weight = await this.#declareRank(stop);
    const isFit = rankOf({ address, weight }) === RANK.fit;
    const { preference } = policy;
    const isLeader = (!isFit || preference !== undefined) && (await this.#isLeader(stop));
    if (isLeader && !isFit) {
      this.#settling.reset();
      await this.#asLeader(stop, (round) => this.#stepDown(round, weight));
    } else if (isLeader && this.#pinnedAt === undefined && preference?.isOwn() === false) {
      if (performance.now() < this.#nextSurveyAt) return;
      await this.#asLeader(stop, (round) => this.#follow(round, weight, preference));
    } else {
      this.#settling.reset();
      this.#nextSurveyAt = 0;
      this.#connections.keepOnly([address]);
    }
  }

  /**
   * Declares this member's rank as a successor, and returns the weight that it has as the leader. The first is never
   * the better one, which rules out cycles.
   */
  async #declareRank(signal: AbortSignal): Promise<bigint> {
    const { context, replica } = this.#deps;
    const { id, address, prober, policy, options } = context;
    const progress = replica.isLeader
      ? await prober.progressKnownTo(address, signal, this.#connections)
      : [];
    const timely = progress.filter((it) => it.role === 'voter' && storesInTime(it));
    const lags = timely.length > 0 && !timely.some((it) => it.id === id);
    // Ignore a brief lag, and one that all voters have, because a large transaction causes both.
    const isSlow = this.#lagging.observe(lags, performance.now()) && lags;
    if (isSlow) this.#slowUntil = performance.now() + SLOW_DISK_MS;
    const weight = isSlow || policy.isUnfit() ? UNFIT_WEIGHT : options.weight;
    // A leader ignores its own reach, because Raft deposes it if it has no quorum.
    const maySucceed = replica.reachesQuorum && performance.now() >= this.#slowUntil;
    // A stopped node cannot be chosen, and a later round repeats the request.
    await context.weight.set(maySucceed ? weight : UNFIT_WEIGHT, signal).catch(() => undefined);
    return weight;
  }

  async #isLeader(signal: AbortSignal): Promise<boolean> {
    if (!this.#isReady) return false;
    const { id, address, prober } = this.#deps.context;
    const askedAt = performance.now();
    const leader = await prober.leaderKnownTo(address, signal, this.#connections);
    const isOther = leader !== undefined && leader.id !== id;
    if (isOther && askedAt > (this.#pinnedAt ?? 0)) this.#pinnedAt = undefined;
    return leader?.id === id;
  }

  #asLeader(stop: AbortSignal, work: (round: Round) => Promise<void>): Promise<void> {
    const { context } = this.#deps;
    const signal = anySignal(stop, timeLimit(ROUND_TIMEOUT_MS));
    return callLeader(context, signal, async (session) => {
      const view = await session.view();
      if (view?.leader.id !== context.id) return;
      const { members } = view;
      const voters = members.filter(({ id, role }) => role === 'voter' && id !== context.id);
      if (voters.length > 0) await work({ session, members, voters, signal });
    });
  }

  /** The required transfer of a witness or an unfit leader. It waits only a limited time for work in flight. */
  async #stepDown(round: Round, weight: bigint): Promise<void> {
    const { context } = this.#deps;
    await this.#attempt(round, { weight }, this.#required, (successor) =>
      this.#transfer(round, successor, () => holdClients(context.clients, round.signal)),
    );
  }

  /** The optional transfer of a fit leader. Work in flight postpones it. */
  async #follow(round: Round, weight: bigint, preference: LeaderPreference): Promise<void> {
    const { members, signal } = round;
    const preferred = await preference.find(round.voters, signal);
    // Wait for the membership to settle too, because a join or a removal needs its leader.
    const isSettled = this.#settling.observe({ preferred, members }, performance.now());
    this.#nextSurveyAt = performance.now() + SURVEY_INTERVAL_MS[isSettled ? 'settled' : 'settling'];
    if (!isSettled) return;
    const voters = round.voters.filter(({ address }) => address === preferred);
    await this.#attempt(
      { ...round, voters },
      { weight, preferred },
      this.#optional,
      (successor) => {
        if (this.isBusy) throw new Error('A long query or transaction is running on the leader');
        const drain = () => drainClients(this.#deps.context.clients);
        const transfer = (): Promise<void> => this.#transfer(round, successor, drain);
        return preference.whileOthersPause(successor.address, transfer, signal);
      },
    );
  }

  /** Calls `transfer` with the best voter that ranks above this leader, if there is one. */
  async #attempt(
    { voters, signal }: Round,
    { weight, preferred }: { readonly weight: bigint; readonly preferred?: string | undefined },
    backoff: TransferBackoff,
    transfer: (successor: NodeInfo) => Promise<void>,
  ): Promise<void> {
    const { context } = this.#deps;
    const { id, address } = context;
    const allowed = voters.filter((voter) => backoff.allows(voter.id, performance.now()));
    if (allowed.length === 0) return;
    const progress = await context.prober.progressKnownTo(address, signal, this.#connections);
    // Postpone an optional transfer while a node loads the database, because a new leader would begin again.
    const isLoading = progress.some((it) => it.role === 'spare' || it.isLoadingSnapshot);
    if (preferred !== undefined && isLoading) return;
    const unfit = observedUnfit(context, allowed, progress);
    const successor = await findBetterVoter(
      context,
      allowed.filter((voter) => !unfit.includes(voter.address)),
      (states) => betterVoters(states, { id, address, weight }, { preferred }),
      this.#connections,
      signal,
    );
    if (successor === undefined) return;
    await untilPromotionIsKnown(context, successor, signal);
    try {
      await transfer(successor);
    } finally {
      backoff.recordAttempt(successor.id, performance.now());
    }
  }

  async #transfer(
    { session }: Round,
    { id, address }: NodeInfo,
    hold: () => Promise<() => Promise<void>>,
  ): Promise<void> {
    const resumeRoles = await this.#deps.roles.pause();
    try {
      const resumeClients = await hold();
      await session.transfer(id).finally(resumeClients);
    } finally {
      resumeRoles();
    }
    this.#deps.context.emit({ type: 'leadership-transferred', address });
  }
}

/** One check by the leader. */
interface Round {
  readonly session: LeaderSession;
  readonly members: readonly NodeInfo[];
  /** The other voters. */
  readonly voters: readonly NodeInfo[];
  readonly signal: AbortSignal;
}
