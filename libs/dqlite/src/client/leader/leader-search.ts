/** Finds the leader for any number of callers. They share one search, and each keeps its own deadline. */
import { anySignal } from '../../any-signal.js';
import { DqliteError, toError } from '../../errors/index.js';
import { inRootContext } from '../../root-context.js';
import { backoffDelay, performance, sleep } from '../../timers.js';
import type { Dial, NodeRole } from '../../values.js';
import type { DqliteConnection } from '../connection/connection.js';
import type { Deadline } from '../deadline.js';
import { IdleConnections } from './idle-connections.js';
import { PollRound, type Confirmation, type PollResult } from './poll-round.js';
import { PollSchedule, timingFor, votersOf, type Candidate } from './poll-schedule.js';

export interface LeaderSearchOptions {
  readonly dial: Dial;
  /** Returns the known members. Called for every round. */
  readonly servers: () => readonly Candidate[];
  /**
   * Timeout of one attempt on one server, in milliseconds. Default 200 for each member, and at least 2000. With a lower
   * value, slow networks look dead. With a higher value, a dead host delays the next round.
   */
  readonly attemptTimeoutMs?: number;
  /**
   * How many milliseconds to wait for a server before trying the next one concurrently. Default 20 for each member, and
   * at least 250.
   */
  readonly staggerMs?: number;
  /**
   * Maximum pause between rounds during an election, in milliseconds. Default 400. A lower value sends more requests; a
   * higher value finds the new leader later. Pauses grow beyond this if the election takes long.
   */
  readonly maxBackoffMs?: number;
}

/** Lets a caller fail fast during a long outage. Times are from `performance.now()`. */
export interface EarlierFailures {
  /** Since when the caller's client has been waiting for a leader. */
  readonly since: number;
  /** When the call began. It fails only after a round that began later. */
  readonly calledAt: number;
}

const MAX_BACKOFF_MS = 400;
const FIRST_BACKOFF_MS = 25;
/**
 * Pauses grow to this fraction of the time without a leader, because on a busy machine searches can delay the election.
 */
const PAUSE_FRACTION = 1 / 10;
const MAX_PAUSE_MS = 2000;
/** An error names this many servers, the most likely leader first. */
const NAMED_SERVERS = 5;
const ROLE_ORDER = { voter: 0, 'stand-by': 1, spare: 2 } as const;
const WHAT = 'The search for the leader';

interface Waiter {
  readonly deadline: Deadline;
  readonly joinedAt: number;
  /** The waiter fails with the first complete round that begins at this time or later. */
  readonly lastRoundAt: number;
  readonly needsConnection: boolean;
  readonly resolve: (found: DqliteConnection | string) => void;
  readonly reject: (error: Error) => void;
}

export class LeaderSearch {
  readonly #options: LeaderSearchOptions;
  readonly #maxBackoffMs: number;
  readonly #idle = new IdleConnections();
  readonly #waiters = new Set<Waiter>();
  /** Aborts the search. If all waiters give up, it still ends its round, so that no TLS handshake is wasted. */
  #running: AbortController | undefined;
  #isPolling = false;
  /** Ends the part of a pause that a new waiter does not have to wait for. */
  #longPause: AbortController | undefined;
  #lastLeader: string | undefined;
  /** Exists from the start of a search until a leader is found, even if all waiters give up in between. */
  #schedule: PollSchedule | undefined;
  /** When the last complete round without a leader began. */
  #failedRoundAt = -Infinity;
  #failure: Error | undefined;
  #keepsPolls: boolean;
  #confirmed = { address: '', at: -Infinity };
  #changedAt = -Infinity;

  /** @param keepsPolls whether connections and rounds may outlast their callers, which requires a call of {@link close} */
  constructor(options: LeaderSearchOptions, keepsPolls = true) {
    this.#keepsPolls = keepsPolls;
    this.#options = options;
    this.#maxBackoffMs = options.maxBackoffMs ?? MAX_BACKOFF_MS;
  }

  /** When the last search asked the node that it found, from `performance.now()`. `-Infinity` while there is no leader. */
  get confirmedAt(): number {
    return this.#failedRoundAt === -Infinity ? this.#confirmed.at : -Infinity;
  }

  /** When a search last found another leader, or found one after there had been none. */
  get changedAt(): number {
    return this.#changedAt;
  }

  /** The address of a node that reports itself as the leader. @throws DqliteError NO_LEADER or ABORTED */
  async address(deadline: Deadline): Promise<string> {
    const found = await this.#join(deadline, false);
    return typeof found === 'string' ? found : found.address;
  }

  /**
   * A connection to a node that has reported itself as the leader on it since this call. The caller owns it.
   *
   * Each round yields one connection. A busy leader therefore has at most one handshake per member waiting, and a caller
   * that gives up does not waste it.
   *
   * @param earlier if the client has been without a leader for about as long as `deadline` has left, the call waits for
   * only one round
   * @throws DqliteError NO_LEADER or ABORTED
   */
  async connect(deadline: Deadline, earlier?: EarlierFailures): Promise<DqliteConnection> {
    for (;;) {
      const found = await this.#join(deadline, true, earlier);
      if (typeof found !== 'string') return found;
    }
  }

  /** Takes back a connection that has no database open. The next search polls its node over it. */
  release(connection: DqliteConnection): void {
    this.#idle.keep(connection);
  }

  /** Makes the next search start with another server, if `address` is the most recently found leader. */
  forget(address: string): void {
    if (this.#lastLeader === address) this.#lastLeader = undefined;
  }

  /** From now on, keeps no connection between two requests, and ends a round as soon as it has no waiter. */
  close(): void {
    this.#keepsPolls = false;
    this.#idle.close();
    if (this.#waiters.size === 0) this.#stop();
  }

  #join(
    deadline: Deadline,
    needsConnection: boolean,
    earlier?: EarlierFailures,
  ): Promise<DqliteConnection | string> {
    const joinedAt = performance.now();
    const missingSince = Math.max(earlier?.since ?? joinedAt, this.#schedule?.since ?? joinedAt);
    const failsFast = joinedAt - missingSince + this.#maxBackoffMs >= deadline.remainingMs;
    const lastRoundAt = earlier !== undefined && failsFast ? earlier.calledAt : Infinity;
    if (deadline.isOver || lastRoundAt <= this.#failedRoundAt) {
      return Promise.reject(this.#errorFor(deadline));
    }
    return new Promise((resolve, reject) => {
      const disarm = deadline.onOver(() => waiter.reject(this.#errorFor(deadline)));
      const leave = (): void => {
        disarm();
        this.#waiters.delete(waiter);
        if (this.#waiters.size === 0 && !(this.#keepsPolls && this.#isPolling)) this.#stop();
      };
      const waiter: Waiter = {
        deadline,
        joinedAt,
        lastRoundAt,
        needsConnection,
        resolve: (found) => {
          leave();
          resolve(found);
        },
        reject: (error) => {
          leave();
          reject(error);
        },
      };
      this.#waiters.add(waiter);
      this.#longPause?.abort();
      if (this.#running === undefined) this.#start(joinedAt);
    });
  }

  #start(now: number): void {
    const { signal } = (this.#running = new AbortController());
    const schedule = (this.#schedule ??= new PollSchedule(now));
    inRootContext(() => this.#run(schedule, signal)).catch((error: unknown) => {
      if (signal.aborted) return;
      // Reject all waiters if the function `servers` throws.
      for (const waiter of this.#waiters) waiter.reject(toError(error));
    });
  }

  #stop(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#isPolling = false;
    if (this.#failedRoundAt === -Infinity) this.#schedule = undefined;
  }

  async #run(schedule: PollSchedule, signal: AbortSignal): Promise<void> {
    for (let backoffMs = FIRST_BACKOFF_MS; ; backoffMs = this.#nextBackoff(backoffMs, schedule)) {
      const candidates = this.#candidates();
      if (candidates.length === 0) this.#failure = new Error('no servers are known');
      const { redialMs, staggerMs } = timingFor(candidates);
      const startedAt = performance.now();
      const isComplete = schedule.beginRound(candidates, startedAt);
      this.#isPolling = true;
      const confirmation = await new PollRound({
        candidates,
        schedule,
        staggerMs: this.#options.staggerMs ?? staggerMs,
        poll: (address, attempt) => this.#poll(address, attempt),
        onFailure: (error) => (this.#failure = error),
        signal,
      }).run();
      if (signal.aborted) return confirmation?.connection.close();
      this.#isPolling = false;
      if (confirmation !== undefined) return this.#succeed(confirmation, candidates);
      if (isComplete) this.#failedRoundAt = startedAt;
      if (this.#waiters.size === 0) return this.#stop();
      const pauseMs = backoffMs * (0.5 + Math.random() / 2);
      for (const { deadline, lastRoundAt, reject } of this.#waiters) {
        const isLast = lastRoundAt <= this.#failedRoundAt || deadline.remainingMs <= pauseMs;
        if (isLast) reject(this.#errorFor(deadline));
      }
      await this.#pause(pauseMs, Math.min(redialMs, this.#maxBackoffMs), signal);
    }
  }

  /** Waits for `pauseMs`, or only for `shortMs` if a waiter has not had a complete round yet. Rejects on abort. */
  async #pause(pauseMs: number, shortMs: number, signal: AbortSignal): Promise<void> {
    const firstMs = Math.min(pauseMs, Math.max(shortMs, FIRST_BACKOFF_MS));
    await sleep(firstMs, { signal });
    const hasNewWaiter = [...this.#waiters].some(({ joinedAt }) => joinedAt > this.#failedRoundAt);
    if (hasNewWaiter || firstMs === pauseMs) return;
    this.#longPause = new AbortController();
    const either = anySignal(signal, this.#longPause.signal);
    await sleep(pauseMs - firstMs, { signal: either }).catch(() => undefined);
    signal.throwIfAborted();
  }

  #nextBackoff(backoffMs: number, { since }: PollSchedule): number {
    let longMs = Math.min((performance.now() - since) * PAUSE_FRACTION, MAX_PAUSE_MS);
    for (const { deadline } of this.#waiters) longMs = Math.min(longMs, deadline.remainingMs / 4);
    return backoffDelay(backoffMs, Math.max(this.#maxBackoffMs, longMs));
  }

  /** One waiter gets the connection, if the confirmation is newer than its call. The others get the address. */
  #succeed({ connection, askedAt }: Confirmation, candidates: readonly Candidate[]): void {
    if (this.confirmedAt === -Infinity || this.#confirmed.address !== connection.address)
      this.#changedAt = performance.now();
    this.#confirmed = { address: connection.address, at: askedAt };
    this.#lastLeader = connection.address;
    this.#failure = undefined;
    this.#failedRoundAt = -Infinity;
    this.#stop();
    // Keep the connections to voters, so that polling them again while the leader is busy costs no handshakes.
    this.#idle.keepOnly(votersOf(candidates));
    const waiters = [...this.#waiters];
    const owner = waiters.find((waiter) => waiter.needsConnection && waiter.joinedAt <= askedAt);
    for (const waiter of waiters)
      waiter.resolve(waiter === owner ? connection : connection.address);
    if (owner === undefined) this.#keep(connection);
  }

  async #poll(address: string, signal: AbortSignal): Promise<PollResult> {
    const { attemptTimeoutMs, maxAgeMs } = timingFor(this.#candidates());
    const wait = { signal, deadlineMs: this.#options.attemptTimeoutMs ?? attemptTimeoutMs };
    let connection = this.#idle.take(address);
    if (connection === undefined) this.#schedule?.recordDial(address);
    try {
      connection ??= await this.#idle.connect(
        { ...wait, dial: this.#options.dial, address },
        maxAgeMs,
      );
      const askedAt = performance.now();
      const leader = await connection.leader(wait);
      this.#schedule?.recordResponse(address);
      if (leader?.address === address) return { connection, askedAt };
      this.#keep(connection);
      return leader?.address;
    } catch (error) {
      connection?.close();
      throw error;
    }
  }

  #keep(connection: DqliteConnection): void {
    if (this.#keepsPolls) this.#idle.keep(connection);
    else connection.close();
  }

  /** The last leader, then voters, stand-bys and spares. */
  #candidates(): Candidate[] {
    const servers = [...this.#options.servers()].sort(
      (a, b) => ROLE_ORDER[a.role] - ROLE_ORDER[b.role],
    );
    const roles = new Map<string, NodeRole>();
    if (this.#lastLeader !== undefined) roles.set(this.#lastLeader, 'voter');
    for (const { address, role } of servers) if (!roles.has(address)) roles.set(address, role);
    return Array.from(roles, ([address, role]) => ({ address, role }));
  }

  #errorFor(deadline: Deadline): DqliteError {
    if (deadline.signal?.aborted === true) return deadline.error(WHAT);
    const addresses = this.#candidates().map(({ address }) => address);
    const named = addresses.slice(0, NAMED_SERVERS).join(', ') || 'no servers';
    const unnamed = addresses.length - NAMED_SERVERS;
    const servers = unnamed > 0 ? `${named} and ${unnamed} more` : named;
    const cause = this.#failure ?? new Error('no server responded');
    return new DqliteError('NO_LEADER', { servers, reason: cause.message }, { cause });
  }
}
