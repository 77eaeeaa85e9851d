/** Connects one client to the leader. Follows redirects and waits for elections. */
import { performance } from '../../timers.js';
import type { ConnectOptions, DqliteConnection } from '../connection/connection.js';
import { Deadline, type WaitOptions } from '../deadline.js';
import { LeaderSearch, type LeaderSearchOptions } from './leader-search.js';

export interface LeaderConnectorOptions extends LeaderSearchOptions {
  /** Passed on to the connections. */
  readonly connection?: Pick<ConnectOptions, 'maxBodyBytes' | 'schema' | 'preparedStatements'>;
}

export interface SearchOptions extends WaitOptions {
  /**
   * Counts the time for which earlier searches have failed. If that is about as long as this search's timeout, it makes
   * only one round, so that callers fail fast during a long outage. Default `false`.
   */
  readonly joinsSearch?: boolean;
  /** @internal When a call began that has waited in a queue, from `performance.now()`. Any later round counts as its own. */
  readonly calledAt?: number;
}

export class LeaderConnector {
  readonly #connection: LeaderConnectorOptions['connection'];
  readonly #search: LeaderSearch;
  #lastLeader: string | undefined;
  /** When the first call since the last successful one began, from `performance.now()`. */
  #waitingSince: number | undefined;

  /** @param search a search to share with other connectors */
  constructor(options: LeaderConnectorOptions, search?: LeaderSearch) {
    this.#connection = options.connection;
    // Keep no idle connections, because callers never close a connector.
    this.#search = search ?? new LeaderSearch(options, false);
  }

  /** The address of the most recently found leader. */
  get lastLeader(): string | undefined {
    return this.#lastLeader;
  }

  /** Makes the next search start with another server, if `address` is the most recently found leader. */
  forget(address: string): void {
    if (this.#lastLeader === address) this.#lastLeader = undefined;
    this.#search.forget(address);
  }

  /**
   * Returns a connection to the leader, with no database open. Repeats rounds until the deadline (default 20 s).
   *
   * @throws DqliteError NO_LEADER if no leader was found in time, or ABORTED
   */
  async connect(wait: SearchOptions = {}): Promise<DqliteConnection> {
    const now = performance.now();
    const earlier = { since: (this.#waitingSince ??= now), calledAt: wait.calledAt ?? now };
    const deadline = new Deadline(wait);
    const connection = await this.#search.connect(deadline, wait.joinsSearch ? earlier : undefined);
    this.#waitingSince = undefined;
    this.#lastLeader = connection.address;
    connection.configure(this.#connection ?? {});
    return connection;
  }

  /**
   * @internal Takes back a connection that has no database open. The next search polls its node over this connection
   * instead of a new one.
   */
  release(connection: DqliteConnection): void {
    this.#search.release(connection);
  }

  /** @internal Closes the released connection, and any that is released later. */
  close(): void {
    this.#search.close();
  }
}
