/** Finds the leader and connects to it. Follows redirects and waits for elections. */
import { DqliteError, toError } from '../../errors/index.js';
import { timerMs } from '../../time-limit.js';
import { clearTimeout, performance, setTimeout } from '../../timers.js';
import type { Dial, NodeInfo, NodeRole } from '../../values.js';
import { DqliteConnection, type ConnectOptions } from '../connection/connection.js';
import { Deadline, type WaitOptions } from '../deadline.js';
import { IdleConnection } from './idle-connection.js';

export interface LeaderConnectorOptions {
  readonly dial: Dial;
  /** Returns the known members. Called for every round. */
  readonly servers: () => readonly Candidate[];
  /**
   * Timeout of one attempt on one server, in milliseconds. Default 2000. With a lower value, slow networks look dead.
   * With a higher value, a dead host delays the next round.
   */
  readonly attemptTimeoutMs?: number;
  /** How many milliseconds to wait for a server before trying the next one concurrently. Default 250. */
  readonly staggerMs?: number;
  /**
   * Maximum pause between rounds during an election, in milliseconds. Default 400. A lower value sends more requests; a
   * higher value finds the new leader later. Pauses grow beyond this if the election takes long.
   */
  readonly maxBackoffMs?: number;
  /** Passed on to the connections. */
  readonly connection?: Pick<ConnectOptions, 'maxBodyBytes' | 'schema' | 'preparedStatements'>;
}

export interface SearchOptions extends WaitOptions {
  /**
   * Counts the time for which earlier searches have failed. If that is about as long as this search's timeout, it makes
   * only one round, so that callers fail fast during a long outage. Default `false`.
   */
  readonly joinsSearch?: boolean;
}

const MAX_BACKOFF_MS = 400;
const FIRST_BACKOFF_MS = 25;
/**
 * Pauses grow to this fraction of the time without a leader, because on a busy machine searches can delay the election.
 */
const PAUSE_FRACTION = 1 / 10;
const MAX_PAUSE_MS = 2000;
/** Every so many rounds, non-voters are polled too, because the known roles may be stale. */
const FULL_ROUND_INTERVAL = 4;
const ROLE_ORDER = { voter: 0, 'stand-by': 1, spare: 2 } as const;

type Candidate = Pick<NodeInfo, 'address' | 'role'>;

/** The progress of one round. */
interface RoundState {
  readonly polled: Set<string>;
  /** Whether any server has responded, with or without a leader. */
  hasResponse: boolean;
  /** The servers that have responded, which can be polled again. */
  readonly responders: Candidate[];
}

export class LeaderConnector {
  readonly #options: LeaderConnectorOptions;
  readonly #idle = new IdleConnection();
  #lastLeader: string | undefined;
  /** When the first of the current run of failed searches began, on the monotonic clock. */
  #missingSince: number | undefined;

  constructor(options: LeaderConnectorOptions) {
    this.#options = options;
  }

  /** The address of the most recently found leader. */
  get lastLeader(): string | undefined {
    return this.#lastLeader;
  }

  /** Makes the next search start with another server, if `address` is the most recently found leader. */
  forget(address: string): void {
    if (this.#lastLeader === address) this.#lastLeader = undefined;
  }

  /**
   * Returns a connection to the leader, with no database open. Repeats rounds until the deadline (default 20 s).
   *
   * @throws DqliteError NO_LEADER if no leader was found in time, or ABORTED
   */
  async connect(options?: SearchOptions | AbortSignal): Promise<DqliteConnection> {
    const wait = options instanceof AbortSignal ? { signal: options } : options;
    const deadline = new Deadline(wait);
    const startedAt = performance.now();
    const missingMs = startedAt - (this.#missingSince ?? startedAt);
    const maxBackoff = this.#options.maxBackoffMs ?? MAX_BACKOFF_MS;
    // A search stops when its next pause would pass the deadline.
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
        // On a busy machine, a pause can overrun the deadline.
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
   * @internal Takes back a connection that has no database open. The next search polls its node over this connection
   * instead of a new one.
   */
  release(connection: DqliteConnection): void {
    this.#idle.keep(connection);
  }

  /** @internal Closes the released connection, and any that is released later. */
  close(): void {
    this.#idle.close();
  }

  /**
   * Polls the servers, the most likely leader first. The first leader wins, and the other attempts are canceled.
   * Non-voters learn of a leader after the voters, so they are polled only if no voter responds, or in a full round.
   */
  async #round(deadline: Deadline, isFullRound: boolean): Promise<DqliteConnection | Error> {
    const waiting = this.#candidates();
    if (waiting.length === 0) return new Error('no servers are known');
    const losers = new AbortController();
    const timeout = deadline.toSignal();
    const signal = AbortSignal.any([losers.signal, timeout.signal]);
    const round: RoundState = { polled: new Set(), hasResponse: false, responders: [] };
    const staggerMs = timerMs(this.#options.staggerMs ?? 250);
    let failure = new Error('no server responded');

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
      /** A silent server is delaying the round, and the others may have elected a leader in the meantime. */
      const startAgain = (): void => {
        waiting.unshift(...round.responders.splice(0));
        startNext();
      };
      startNext();
    });
  }

  /** Polls one server, and follows at most one redirect. */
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
      throw new Error(`${address} reports ${first} as leader, which was already tried`);
    polled.add(`leader ${first}`);
    const second = await this.#poll(first, signal);
    if (second instanceof DqliteConnection) return second;
    throw new Error(
      `${address} reports ${first} as leader, which reports ${second ?? 'no leader'}`,
    );
  }

  /**
   * Returns a connection if the server at `address` is the leader. Otherwise returns the leader that it reports, if
   * any.
   */
  async #poll(
    address: string,
    signal: AbortSignal,
  ): Promise<DqliteConnection | string | undefined> {
    const deadlineMs = this.#options.attemptTimeoutMs ?? 2000;
    const { dial, connection: options } = this.#options;
    const connection = await this.#idle.takeOrConnect({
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
