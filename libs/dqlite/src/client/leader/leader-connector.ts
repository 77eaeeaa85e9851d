/** Finds the node that leads and connects to it, through redirects and elections. */
import { DqliteError, toError } from '../../errors/index.js';
import { timerMs } from '../../time-limit.js';
import { clearTimeout, performance, setTimeout } from '../../timers.js';
import type { Dial, NodeInfo, NodeRole } from '../../values.js';
import { DqliteConnection, type ConnectOptions } from '../connection/connection.js';
import { Deadline, type WaitOptions } from '../deadline.js';

export interface LeaderConnectorOptions {
  readonly dial: Dial;
  /** The members known now; asked again in each round. */
  readonly servers: () => readonly Candidate[];
  /** Bound of one attempt on one server, milliseconds. Default 2000. Lower: slow networks look dead. Higher: a dead host delays the next round. */
  readonly attemptTimeoutMs?: number;
  /** Silence after which the next server is tried beside the first, milliseconds. Default 250. */
  readonly staggerMs?: number;
  /**
   * Largest pause between rounds during an election, milliseconds. Default 400. Lower: more requests meanwhile. Higher: the
   * new leader is found later. Where an election takes long, pauses get longer.
   */
  readonly maxBackoffMs?: number;
  /** Passed on to the connections. */
  readonly connection?: Pick<ConnectOptions, 'maxBodyBytes' | 'schema' | 'preparedStatements'>;
}

export interface SearchOptions extends WaitOptions {
  /**
   * The time that others have searched in vain counts: when that is about as long as this search has, one round is all.
   * In a long outage callers then learn of it at once. Default `false`.
   */
  readonly joinsSearch?: boolean;
}

const MAX_BACKOFF_MS = 400;
const FIRST_BACKOFF_MS = 25;
/** Pause at most so much of the time that there has been no leader: on a busy machine, searches keep the voters from electing one. */
const PAUSE_FRACTION = 1 / 10;
const MAX_PAUSE_MS = 2000;
/** Each so many rounds everybody is asked: the roles that are known may be old. */
const FULL_ROUND_INTERVAL = 4;
const ROLE_ORDER = { voter: 0, 'stand-by': 1, spare: 2 } as const;

type Candidate = Pick<NodeInfo, 'address' | 'role'>;

/** What one round has heard so far. */
interface RoundState {
  readonly polled: Set<string>;
  /** Whether a server has said who leads, or that it knows nobody. */
  hasResponse: boolean;
  /** Those that have, to be asked again. */
  readonly responders: Candidate[];
}

export class LeaderConnector {
  readonly #options: LeaderConnectorOptions;
  #lastLeader: string | undefined;
  /** When the search began that has found no leader yet, milliseconds of a monotonic clock. */
  #missingSince: number | undefined;

  constructor(options: LeaderConnectorOptions) {
    this.#options = options;
  }

  /** Address of the leader that was found last. */
  get lastLeader(): string | undefined {
    return this.#lastLeader;
  }

  /** Makes the next search start elsewhere, if `address` is the leader found last. */
  forget(address: string): void {
    if (this.#lastLeader === address) this.#lastLeader = undefined;
  }

  /**
   * A connection to the leader, on which no database is open yet. Repeats rounds until the deadline (default 20 s).
   *
   * @throws DqliteError NO_LEADER when none was found in time, ABORTED
   */
  async connect(options?: SearchOptions | AbortSignal): Promise<DqliteConnection> {
    const wait = options instanceof AbortSignal ? { signal: options } : options;
    const deadline = new Deadline(wait);
    const startedAt = performance.now();
    const missingMs = startedAt - (this.#missingSince ?? startedAt);
    const maxBackoff = this.#options.maxBackoffMs ?? MAX_BACKOFF_MS;
    // A search gives up when its next pause would end too late.
    const isLastRound =
      wait?.joinsSearch === true && missingMs + maxBackoff >= deadline.remainingMs;
    let backoff = FIRST_BACKOFF_MS;
    for (let rounds = 1; ; rounds += 1) {
      const isFullRound = isLastRound || rounds % FULL_ROUND_INTERVAL === 0;
      const reason = await this.#round(deadline, isFullRound);
      if (reason instanceof DqliteConnection) {
        this.#missingSince = undefined;
        return reason;
      }
      if (deadline.signal?.aborted === true) throw deadline.error('The search for the leader');
      this.#missingSince ??= startedAt;
      const pause = backoff * (0.5 + Math.random() / 2);
      if (isLastRound || deadline.remainingMs <= pause) throw this.#noLeader(reason);
      await deadline.pause(pause, 'The search for the leader').catch((error: unknown) => {
        // On a busy machine a pause outlasts the time that was left.
        throw deadline.signal?.aborted === true ? error : this.#noLeader(reason);
      });
      const longBackoff = Math.min(
        (performance.now() - this.#missingSince) * PAUSE_FRACTION,
        deadline.remainingMs / 4,
        MAX_PAUSE_MS,
      );
      backoff = Math.min(backoff * 2, Math.max(maxBackoff, longBackoff));
    }
  }

  /**
   * Asks the servers, the likeliest first; the first that leads wins and the other attempts are given up. Who does not vote
   * hears of a leader after the voters, and is asked only where these are silent, or everybody is.
   */
  async #round(deadline: Deadline, isFullRound: boolean): Promise<DqliteConnection | Error> {
    const waiting = this.#candidates();
    if (waiting.length === 0) return new Error('no servers are known');
    const losers = new AbortController();
    const timeout = deadline.toSignal();
    const signal = AbortSignal.any([losers.signal, timeout.signal]);
    const round: RoundState = { polled: new Set(), hasResponse: false, responders: [] };
    const staggerMs = timerMs(this.#options.staggerMs ?? 250);
    let failure = new Error('no server answered');

    return await new Promise<DqliteConnection | Error>((resolve) => {
      let running = 0;
      let isOver = false;
      let stagger: NodeJS.Timeout | undefined;

      const finish = (result: DqliteConnection | Error): void => {
        if (isOver) return;
        isOver = true;
        clearTimeout(stagger);
        losers.abort();
        timeout.dispose();
        resolve(result);
      };
      const startNext = (): void => {
        if (isOver) return;
        clearTimeout(stagger);
        const next = waiting.shift();
        if (next === undefined || (next.role !== 'voter' && round.hasResponse && !isFullRound)) {
          if (running === 0) finish(failure);
          else stagger = setTimeout(startAgain, staggerMs);
          return;
        }
        running++;
        stagger = setTimeout(startNext, staggerMs);
        this.#attempt(next.address, round, signal).then(
          (connection) => {
            if (isOver) return connection.close();
            this.#lastLeader = connection.address;
            return finish(connection);
          },
          (error: unknown) => {
            running--;
            failure = toError(error);
            startNext();
          },
        );
      };
      /** Somebody silent holds up the round. Meanwhile the others may have elected a leader. */
      const startAgain = (): void => {
        waiting.unshift(...round.responders.splice(0));
        startNext();
      };
      startNext();
    });
  }

  /** Asks one server, and once the one it names. */
  async #attempt(
    address: string,
    round: RoundState,
    signal: AbortSignal,
  ): Promise<DqliteConnection> {
    const { polled } = round;
    polled.add(address);
    const first = await this.#poll(address, signal);
    if (first instanceof DqliteConnection) return first;
    round.hasResponse = true;
    round.responders.push({ address, role: 'voter' });
    if (first === undefined) throw new Error(`${address} knows no leader`);
    if (polled.has(`leader ${first}`))
      throw new Error(`${address} names ${first}, which was asked`);
    polled.add(`leader ${first}`);
    const second = await this.#poll(first, signal);
    if (second instanceof DqliteConnection) return second;
    throw new Error(`${address} names ${first}, which names ${second ?? 'nobody'}`);
  }

  /** A connection if the server at `address` leads, else the address that it names, if any. */
  async #poll(
    address: string,
    signal: AbortSignal,
  ): Promise<DqliteConnection | string | undefined> {
    const deadlineMs = this.#options.attemptTimeoutMs ?? 2000;
    const { dial, connection: options } = this.#options;
    const connection = await DqliteConnection.connect({
      ...options,
      dial,
      address,
      signal,
      deadlineMs,
    });
    try {
      const leader = await connection.leader({ signal, deadlineMs });
      if (leader?.address === address) return connection;
      connection.close();
      return leader?.address;
    } catch (error) {
      connection.close();
      throw error;
    }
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

  #noLeader(reason: Error): DqliteError {
    const servers =
      this.#candidates()
        .map(({ address }) => address)
        .join(', ') || 'no servers';
    return new DqliteError('NO_LEADER', { servers, reason: reason.message }, { cause: reason });
  }
}
