/** A pool of connections to the leader, each with the database open. */
import { randomInt } from 'node:crypto';
import { anySignal } from '../../any-signal.js';
import { DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import type { DqliteConnection } from '../connection/connection.js';
import { Deadline } from '../deadline.js';
import { FifoLock } from '../fifo-lock.js';
import { PoolSlots, takeAll, type ConnectionUse } from '../pool-slots.js';
import type { Writer } from '../write-load.js';
import { ConnectionWaiters } from './connection-waiters.js';
import type { LeaderConnector } from './leader-connector.js';
import type { LeaderSearch } from './leader-search.js';
import { LeaderWatch } from './leader-watch.js';
import { SnapshotWatch, type SnapshotWatchOptions } from './snapshot-watch.js';

/**
 * If a connection has been idle for longer, the pool checks that its node is still the leader before using it for a
 * write. A write on a dead connection would have an unknown outcome. A lower value adds a round trip for occasional
 * writers; a higher value causes more unknown outcomes when a leader dies.
 */
const IDLE_CHECK_MS = 100;

/**
 * While reads wait for the pool, they leave this many idle connections to writers and to calls with priority. A read that
 * times out closes its connection, and an overloaded leader can take seconds to accept another.
 */
const RESERVED_IDLE = 2;

/**
 * Connections for transactions that share their commits. With fewer, writers wait for Raft when it is slow. With more, a
 * failover fails more transactions.
 */
const SHARING_CONNECTIONS = 16;

/**
 * The set of connections that a caller waits for. The `writer` holds the write lock and never waits, because the
 * holders of the other connections may be waiting for that lock.
 */
export type Lane = 'shared' | 'internal' | 'writer';

export function laneOf(isWriter: boolean, isInternal = false): Lane {
  if (isWriter) return 'writer';
  return isInternal ? 'internal' : 'shared';
}

/** A connection that is checked out of the pool. */
export interface PooledConnection {
  readonly connection: DqliteConnection;
  /**
   * Counts the connection as that of a shared transaction from now on, so that it does not delay readers.
   *
   * @returns false if there are too many of those
   */
  tryMarkSharing(): boolean;
  /** Returns the connection to the pool, or closes it if it is not reusable. Idempotent. */
  release(): void;
}

interface Checkout {
  readonly since: number;
  readonly call: Deadline;
  readonly lane: Lane;
}

export interface LeaderPoolOptions {
  readonly connector: LeaderConnector;
  /** The search that `connector` uses. */
  readonly search: LeaderSearch;
  readonly database: string;
  /** Maximum number of connections for each use, without the holder of the write lock and shared transactions. */
  readonly size: number;
  /** How many milliseconds the leader may be silent before the pool checks for a new leader. Default 1000. */
  readonly silenceMs?: number | undefined;
  /** Called with a node that is silent and has been replaced as leader. */
  readonly onAbandoned: (address: string) => void;
  /** Called with each new connection, which still gets a response before its first use. */
  readonly onConnected: (connection: DqliteConnection) => void;
  /** Called when a call returns its connection, with the milliseconds for which it has held the database's write lock. */
  readonly onWritten: (call: Deadline, ms: number) => void;
  readonly snapshots: Omit<SnapshotWatchOptions, 'connections'>;
}

export class LeaderPool {
  readonly #options: LeaderPoolOptions;
  readonly #clientId = BigInt(randomInt(1, 2 ** 48 - 1));
  readonly slots: PoolSlots;
  readonly #sharingSlots = new FifoLock('Waiting for shared commits', SHARING_CONNECTIONS);
  /** A stack: the most recently used connection has its statements prepared and its buffers warm. */
  readonly #idle: DqliteConnection[] = [];
  /** When each connection was last returned. */
  readonly #idleSince = new WeakMap<DqliteConnection, number>();
  readonly #inUse = new Map<DqliteConnection, Checkout>();
  /** Connected, but still opening the database. */
  readonly #opening = new Set<DqliteConnection>();
  readonly #waiters = new ConnectionWaiters({
    connect: (deadline, left) => this.#connect(deadline, left),
    keep: (connection) => this.#keep(connection),
  });
  readonly #watch: LeaderWatch;
  readonly #snapshots: SnapshotWatch;
  #hasOpenedDatabase = false;
  #closed: DqliteError | undefined;
  #onDrained: (() => void) | undefined;

  constructor(options: LeaderPoolOptions) {
    const { search, size, silenceMs, snapshots } = options;
    this.#options = options;
    this.slots = new PoolSlots(size);
    this.#snapshots = new SnapshotWatch({ ...snapshots, connections: () => this.#inUse.keys() });
    this.#watch = new LeaderWatch({
      search,
      silenceMs,
      connections: () => [...this.#inUse.keys(), ...this.#opening],
      onLeaderChanged: (leader, silent) => this.#abandon(leader, silent),
    });
  }

  /** Whether any connection has opened the database, even if none is left. */
  get hasOpenedDatabase(): boolean {
    return this.#hasOpenedDatabase;
  }

  get idle(): number {
    return this.#idle.length;
  }

  get inUse(): number {
    return this.#inUse.size;
  }

  /** For how many milliseconds the oldest running call or lease has had its connection. */
  get longestUseMs(): number {
    const now = performance.now();
    return Math.max(0, ...[...this.#inUse.values()].map(({ since }) => now - since));
  }

  writers(): Writer[] {
    return [...this.#inUse].flatMap(([{ writeLock }, { call }]) => {
      const { label, hasPriority, startedAt: calledAt } = call;
      const isWaiting = writeLock === 'waiting';
      return writeLock === undefined ? [] : [{ label, hasPriority, calledAt, isWaiting }];
    });
  }

  /** An idle connection, or a new one to the leader. */
  acquire(
    deadline: Deadline,
    lane: Lane,
    use: ConnectionUse = 'statement',
  ): Promise<PooledConnection> {
    return new Promise((resolve, reject) => this.request(deadline, lane, resolve, reject, use));
  }

  /** Like {@link acquire}, but calls `onAcquired` synchronously if a connection is idle or when one is returned. */
  request(
    deadline: Deadline,
    lane: Lane,
    onAcquired: (connection: PooledConnection) => void,
    rejected: (error: unknown) => void,
    use: ConnectionUse = 'statement',
  ): void {
    if (this.#closed !== undefined) return rejected(this.#closed);
    const slots = this.slots.of(use, deadline, lane === 'internal');
    const mayTakeIdle = (): boolean =>
      lane !== 'shared' ||
      deadline.hasPriority ||
      slots.waiting === 0 ||
      this.#idle.length > RESERVED_IDLE;
    const proceed = (slot: FifoLock | undefined): void => {
      const idle = mayTakeIdle() ? this.#takeIdle() : undefined;
      if (idle !== undefined) {
        const pooled = this.#checkOut(idle, slot, deadline, lane);
        if (lane !== 'writer' || !this.#needsLeaderCheck(idle)) return onAcquired(pooled);
        return void this.#isLeader(idle, deadline).then((isAlive) => {
          if (isAlive) return onAcquired(pooled);
          idle.close();
          pooled.release();
          return this.request(deadline, lane, onAcquired, rejected, use);
        });
      }
      this.#waiters.add({
        deadline,
        mayTakeIdle,
        opened: (connection) => onAcquired(this.#checkOut(connection, slot, deadline, lane)),
        failed: (error) => {
          slot?.release();
          rejected(error);
        },
        retry: () => proceed(slot),
      });
    };
    if (lane === 'writer') proceed(slots.tryAcquire() ? slots : undefined);
    else slots.request(deadline, () => proceed(slots), rejected);
  }

  /**
   * Waits until only the writer uses a connection, then blocks all other callers until the returned function is called.
   *
   * @throws DqliteError `TIMEOUT` or `ABORTED`; nothing stays blocked in that case
   */
  reserve(deadline: Deadline): Promise<() => void> {
    return takeAll([...this.slots.all, this.#sharingSlots], deadline);
  }

  /** Closes the idle connections to a node that is no longer the leader. */
  evict(address: string): void {
    this.#options.connector.forget(address);
    this.#closeIdle((connection) => connection.address === address);
  }

  /** Closes the unused connections. Those in use are closed when they are returned, or at the end of {@link drain}. */
  close(error: DqliteError): void {
    this.#closed = error;
    this.slots.close(error);
    this.#sharingSlots.close(error);
    this.#waiters.close();
    this.#snapshots.close();
    this.#watch.close();
    this.#closeIdle(() => true);
    for (const connection of this.#opening) connection.close();
  }

  /** Waits up to `graceMs` for all connections to be returned, then closes those that are still in use. */
  async drain(graceMs: number): Promise<void> {
    if (this.#inUse.size > 0) {
      const drained = new Promise<void>((resolve) => (this.#onDrained = resolve));
      await new Deadline({ deadlineMs: graceMs }).waitFor(drained);
    }
    for (const connection of this.#inUse.keys()) connection.close();
  }

  #needsLeaderCheck(connection: DqliteConnection): boolean {
    return performance.now() - (this.#idleSince.get(connection) ?? Infinity) > IDLE_CHECK_MS;
  }

  async #isLeader(connection: DqliteConnection, deadline: Deadline): Promise<boolean> {
    const leader = await connection.leader(deadline.remainder).catch(() => undefined);
    return leader?.address === connection.address;
  }

  /** Iterates over a copy, because closing a connection removes it from the list. */
  #closeIdle(matches: (connection: DqliteConnection) => boolean): void {
    for (const connection of this.#idle.filter(matches)) connection.close();
  }

  #takeIdle(): DqliteConnection | undefined {
    for (;;) {
      const connection = this.#idle.pop();
      if (connection === undefined || connection.isReusable) return connection;
      connection.close();
    }
  }

  /** @param left ends the search for the leader, but not the opening of the database */
  async #connect(deadline: Deadline, left: AbortSignal): Promise<DqliteConnection> {
    const wait = deadline.remainder;
    const signal = deadline.signal === undefined ? left : anySignal(deadline.signal, left);
    const connection = await this.#options.connector.connect({
      ...wait,
      signal,
      joinsSearch: true,
      calledAt: deadline.startedAt,
    });
    this.#opening.add(connection);
    this.#watch.wake();
    try {
      if (this.#closed !== undefined) throw this.#closed;
      // Open the database with priority, because other callers may be waiting for this attempt.
      connection.setPriority(true);
      await connection.open(this.#options.database, wait);
      this.#hasOpenedDatabase = true;
      this.#options.onConnected(connection);
      await connection.identifyEngine(wait, this.#clientId, this.#snapshots.raisedLimitPages);
      if (this.#closed !== undefined) throw this.#closed;
    } catch (error) {
      connection.close();
      this.#options.connector.forget(connection.address);
      throw this.#closed ?? error;
    } finally {
      this.#opening.delete(connection);
    }
    connection.onClose(() => {
      const at = this.#idle.indexOf(connection);
      if (at !== -1) this.#idle.splice(at, 1);
    });
    return connection;
  }

  /** Fails the requests pending on a hung node now, instead of at their deadlines. */
  #abandon(leader: string, silent: readonly DqliteConnection[]): void {
    this.#closeIdle(({ address }) => address !== leader);
    for (const connection of silent) {
      connection.abandon(new Error(`it did not respond, and ${leader} is now the leader`));
    }
    for (const address of new Set(silent.map((request) => request.address)))
      this.#options.onAbandoned(address);
  }

  #checkOut(
    connection: DqliteConnection,
    firstSlot: FifoLock | undefined,
    call: Deadline,
    lane: Lane,
  ): PooledConnection {
    let slot = firstSlot;
    this.#inUse.set(connection, { since: performance.now(), call, lane });
    if (connection.hasPinnedEngine) connection.setPriority(call.hasPriority);
    this.#watch.wake();
    this.#snapshots.wake();
    const tryMarkSharing = (): boolean => {
      if (!this.#sharingSlots.tryAcquire()) return false;
      slot?.release();
      slot = this.#sharingSlots;
      return true;
    };
    return { connection, tryMarkSharing, release: () => this.#release(connection, slot) };
  }

  #keep(connection: DqliteConnection): void {
    if (this.#closed !== undefined || !connection.isReusable) return connection.close();
    this.#idleSince.set(connection, performance.now());
    this.#idle.push(connection);
    this.#waiters.offer();
  }

  #release(connection: DqliteConnection, slot: FifoLock | undefined): void {
    const checkout = this.#inUse.get(connection);
    if (checkout === undefined) return;
    this.#inUse.delete(connection);
    const { since, call, lane } = checkout;
    const { lockedAt } = connection;
    if (lane === 'writer' || lockedAt > since)
      this.#options.onWritten(call, performance.now() - Math.max(since, lockedAt));
    this.#keep(connection);
    slot?.release();
    if (this.#inUse.size === 0) this.#onDrained?.();
  }
}
