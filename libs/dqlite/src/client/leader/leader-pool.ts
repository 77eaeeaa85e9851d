/** Keeps connections to the leader, with the database open, for those who need one for a while. */
import { DqliteError } from '../../errors/index.js';
import { clearTimeout, performance, setTimeout } from '../../timers.js';
import type { DqliteConnection } from '../connection/connection.js';
import type { Deadline } from '../deadline.js';
import { FifoLock } from '../fifo-lock.js';
import type { LeaderConnector } from './leader-connector.js';
import { LeaderWatch } from './leader-watch.js';
import { SnapshotWatch, type SnapshotWatchOptions } from './snapshot-watch.js';

/**
 * A connection that has rested for longer, milliseconds, is asked whether its node still leads before a write goes out on
 * it. One that has died meanwhile takes the answer along, so that nobody knows of the write. Lower: one trip more for who
 * writes now and then. Higher: more writes of unknown outcome when a leader ends.
 */
const IDLE_CHECK_MS = 100;

/** Connections that only internal calls may use, so that an application cannot keep the daemon from its own tables. */
export const INTERNAL_CONNECTIONS = 2;

/**
 * Which connections a caller may wait for. The `writer` holds the write ticket and never waits, because the holders of
 * the other connections may be waiting for that ticket.
 */
export type Lane = 'shared' | 'internal' | 'writer';

export function laneOf(isWriter: boolean, isInternal = false): Lane {
  if (isWriter) return 'writer';
  return isInternal ? 'internal' : 'shared';
}

/** A connection in somebody's hands. */
export interface PooledConnection {
  readonly connection: DqliteConnection;
  /** Gives it back; kept for the next one if it is fit for that, otherwise closed. Idempotent. */
  release(): void;
}

export interface LeaderPoolOptions {
  readonly connector: LeaderConnector;
  readonly database: string;
  /** Connections in use at the same time, besides one kept for the writer at the head of the queue. */
  readonly size: number;
  /** Silence, milliseconds, after which a leader is suspected to have lost its place. Default 1000. */
  readonly silenceMs?: number | undefined;
  /** Told of a node that was found silent while another one leads. */
  readonly onAbandoned: (address: string) => void;
  readonly snapshots: Omit<SnapshotWatchOptions, 'connections'>;
}

export class LeaderPool {
  readonly #connector: LeaderConnector;
  readonly #database: string;
  readonly #size: number;
  readonly #slots: FifoLock;
  readonly #internalSlots = new FifoLock(
    'Waiting for an internal connection to the database',
    INTERNAL_CONNECTIONS,
  );
  /** Last one back is the first one out: its statements are prepared and its buffers warm. */
  readonly #idle: DqliteConnection[] = [];
  /** When a connection came back. */
  readonly #idleSince = new WeakMap<DqliteConnection, number>();
  readonly #inUse = new Set<DqliteConnection>();
  /** Connected, and not ready for their users yet. */
  readonly #opening = new Set<DqliteConnection>();
  readonly #watch: LeaderWatch;
  readonly #snapshots: SnapshotWatch;
  readonly #onAbandoned: (address: string) => void;
  #closed: DqliteError | undefined;
  #onDrained: (() => void) | undefined;

  constructor({ connector, database, size, silenceMs, onAbandoned, snapshots }: LeaderPoolOptions) {
    this.#connector = connector;
    this.#database = database;
    this.#size = size;
    this.#slots = new FifoLock('Waiting for a free connection to the database', size);
    this.#onAbandoned = onAbandoned;
    this.#snapshots = new SnapshotWatch({ ...snapshots, connections: () => this.#inUse });
    this.#watch = new LeaderWatch({
      connector,
      silenceMs,
      connections: () => [...this.#inUse, ...this.#opening],
      onLeaderChanged: (leader, silent) => this.#abandon(leader, silent),
    });
  }

  get idle(): number {
    return this.#idle.length;
  }

  get inUse(): number {
    return this.#inUse.size;
  }

  get waiting(): number {
    return this.#slots.waiting;
  }

  /** An idle connection, or a new one to the leader. */
  acquire(deadline: Deadline, lane: Lane): Promise<PooledConnection> {
    return new Promise((resolve, reject) => this.request(deadline, lane, resolve, reject));
  }

  /** As {@link acquire}; `onAcquired` is called at once when a connection is idle, or as soon as one comes back. */
  request(
    deadline: Deadline,
    lane: Lane,
    onAcquired: (connection: PooledConnection) => void,
    rejected: (error: unknown) => void,
  ): void {
    if (this.#closed !== undefined) return rejected(this.#closed);
    const proceed = (slot: FifoLock | undefined): void => {
      const idle = this.#takeIdle();
      if (idle !== undefined) {
        const pooled = this.#checkOut(idle, slot);
        if (lane !== 'writer' || !this.#needsLeaderCheck(idle)) return onAcquired(pooled);
        return void this.#isLeader(idle, deadline).then((isAlive) => {
          if (isAlive) return onAcquired(pooled);
          idle.close();
          pooled.release();
          return this.request(deadline, lane, onAcquired, rejected);
        });
      }
      this.#connect(deadline).then(
        (connection) => onAcquired(this.#checkOut(connection, slot)),
        (error: unknown) => {
          slot?.release();
          rejected(error);
        },
      );
    };
    const slots = lane === 'internal' ? this.#internalSlots : this.#slots;
    if (lane === 'writer') proceed(slots.tryAcquire() ? slots : undefined);
    else slots.request(deadline, () => proceed(slots), rejected);
  }

  /**
   * Waits until nobody uses a connection but the writer, and lets nobody else have one until the returned function is
   * called.
   *
   * @throws DqliteError `TIMEOUT`, `ABORTED`; everybody may go on then
   */
  async reserve(deadline: Deadline): Promise<() => void> {
    const taken: FifoLock[] = [];
    const release = (): void => {
      for (const slot of taken.splice(0)) slot.release();
    };
    const take = async (slot: FifoLock): Promise<void> => {
      await slot.acquire(deadline);
      taken.push(slot);
    };
    const slots = await Promise.allSettled([
      ...Array.from({ length: this.#size }, () => take(this.#slots)),
      ...Array.from({ length: INTERNAL_CONNECTIONS }, () => take(this.#internalSlots)),
    ]);
    const rejected = slots.find((slot) => slot.status === 'rejected');
    if (rejected === undefined) return release;
    release();
    throw rejected.reason;
  }

  /** Closes the idle connections to a node that does not lead any more. */
  evict(address: string): void {
    this.#connector.forget(address);
    this.#closeIdle((connection) => connection.address === address);
  }

  /** Closes the idle connections, and those in use when they come back or at the end of {@link drain}. */
  close(error: DqliteError): void {
    this.#closed = error;
    this.#slots.close(error);
    this.#internalSlots.close(error);
    this.#snapshots.close();
    this.#watch.close();
    this.#closeIdle(() => true);
  }

  /** Waits until nobody uses a connection, but not beyond `graceMs`; then closes them under the hands of their users. */
  async drain(graceMs: number): Promise<void> {
    if (this.#inUse.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, graceMs);
        this.#onDrained = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    for (const connection of this.#inUse) connection.close();
  }

  #needsLeaderCheck(connection: DqliteConnection): boolean {
    return performance.now() - (this.#idleSince.get(connection) ?? Infinity) > IDLE_CHECK_MS;
  }

  async #isLeader(connection: DqliteConnection, deadline: Deadline): Promise<boolean> {
    const wait = { signal: deadline.signal, deadlineMs: deadline.remainingMs };
    const leader = await connection.leader(wait).catch(() => undefined);
    return leader?.address === connection.address;
  }

  /** Closing takes a connection out of the list, so a copy is walked. */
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

  async #connect(deadline: Deadline): Promise<DqliteConnection> {
    const wait = { signal: deadline.signal, deadlineMs: deadline.remainingMs };
    const connection = await this.#connector.connect({ ...wait, joinsSearch: true });
    this.#opening.add(connection);
    this.#watch.wake();
    try {
      if (this.#closed !== undefined) throw this.#closed;
      await connection.open(this.#database, wait);
      await connection.identifyEngine(wait);
      if (this.#closed !== undefined) throw this.#closed;
    } catch (error) {
      connection.close();
      this.#connector.forget(connection.address);
      throw error;
    } finally {
      this.#opening.delete(connection);
    }
    connection.onClose(() => {
      const at = this.#idle.indexOf(connection);
      if (at !== -1) this.#idle.splice(at, 1);
    });
    return connection;
  }

  /** Those who wait for a node that stands still learn it now instead of at their deadlines. */
  #abandon(leader: string, silent: readonly DqliteConnection[]): void {
    this.#closeIdle(({ address }) => address !== leader);
    for (const connection of silent) {
      connection.abandon(new Error(`it did not answer, and ${leader} leads by now`));
    }
    for (const address of new Set(silent.map((one) => one.address))) this.#onAbandoned(address);
  }

  #checkOut(connection: DqliteConnection, slot: FifoLock | undefined): PooledConnection {
    this.#inUse.add(connection);
    this.#watch.wake();
    this.#snapshots.wake();
    return { connection, release: () => this.#release(connection, slot) };
  }

  #release(connection: DqliteConnection, slot: FifoLock | undefined): void {
    if (!this.#inUse.delete(connection)) return;
    if (this.#closed === undefined && connection.isReusable) {
      this.#idleSince.set(connection, performance.now());
      this.#idle.push(connection);
    } else connection.close();
    slot?.release();
    if (this.#inUse.size === 0) this.#onDrained?.();
  }
}
