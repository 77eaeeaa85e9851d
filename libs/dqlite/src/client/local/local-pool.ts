/** A client's connections to the member's own copy of its database. */
import { isDqliteError, type DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import type { Position } from '../../wire/index.js';
import { DqliteConnection, type ConnectOptions } from '../connection/connection.js';
import type { Deadline } from '../deadline.js';
import type { PooledConnection } from '../leader/leader-pool.js';
import { PoolSlots, takeAll, type ConnectionUse } from '../pool-slots.js';
import { POLL_TIMEOUT_MS } from './position-poll.js';
import type { LocalRead } from './read-options.js';
import type { Replica } from './replica.js';

/** A second attempt survives a closed connection without a quorum. A third would repeat the same long read again. */
const MAX_ATTEMPTS = 2;
/** How long a read waits for the node to store the entries that it needs. */
const CATCH_UP_MS = 100;
/** After such a wait has failed, reads do not wait for this long. */
const LAGGING_MS = 1000;
/** The pause between attempts to reach a database process that is restarting. */
const RECONNECT_MS = 100;

const WHAT = 'Waiting for the local copy of the database';

export interface LocalPoolOptions {
  /** Undefined for a client that is not part of a member. All its reads go to the leader. */
  readonly replica: Replica | undefined;
  readonly database: string;
  readonly size: number;
  readonly connection: Omit<ConnectOptions, 'address'>;
}

export class LocalPool {
  /** `ClientStats` describes them. */
  readonly counts = { localReads: 0, localReadFallbacks: 0 };
  readonly #options: LocalPoolOptions;
  readonly slots: PoolSlots;
  readonly #idle: DqliteConnection[] = [];
  readonly #open = new Set<DqliteConnection>();
  /** One for each connection in use. A closed client must not keep the member's slots. */
  readonly #releases = new Set<() => void>();
  readonly #unsubscribe: (() => void) | undefined;
  #laggedAt = -Infinity;
  #closed: DqliteError | undefined;

  constructor(options: LocalPoolOptions) {
    this.#options = options;
    this.slots = new PoolSlots(options.size);
    this.#unsubscribe = options.replica?.onSilence(() => {
      for (const connection of this.#open) {
        if (connection.isAwaitingResponse) connection.abandon(new Error('it did not respond'));
      }
    });
  }

  /** A connection whose copy is recent enough for `read`; undefined if the read must go to the leader. */
  async acquire(
    read: LocalRead,
    use: ConnectionUse = 'statement',
  ): Promise<PooledConnection | undefined> {
    if (this.#closed !== undefined) throw this.#closed;
    const { replica } = this.#options;
    if (replica?.isSpare === true) await replica.checkPromotion(read);
    const needed = replica?.positionFor(read) ?? (await replica?.confirmFor(read));
    // A read with priority goes to the leader instead of waiting behind other local reads.
    const wouldWait =
      read.deadline.hasPriority &&
      (this.slots.of(use).isFull || replica?.readers.of(use).isFull === true);
    if (
      replica?.hasCopy === true &&
      needed !== undefined &&
      read.attempts < MAX_ATTEMPTS &&
      !wouldWait
    ) {
      const freeSlots = await this.#takeSlots(replica, use, read.deadline);
      const connection = await this.#connectionAt(replica, needed, read.deadline);
      if (connection instanceof DqliteConnection) {
        read.attempts++;
        return this.#checkOut(connection, freeSlots);
      }
      freeSlots();
      // A read that goes to the leader waits there until its deadline, even if the node returns at once.
      if (connection === 'unreachable' && (await replica.isLeaderless(read))) {
        await read.deadline.pause(RECONNECT_MS, WHAT);
        return this.acquire(read, use);
      }
    }
    read.deadline.check(WHAT);
    this.counts.localReadFallbacks++;
    return undefined;
  }

  /** Whether `read` needs the term check on `connection`, whose node may be a deposed leader. */
  needsTermCheck(read: LocalRead, { isLocal, position }: DqliteConnection): boolean {
    if (isLocal) return false;
    const needed = this.#options.replica?.positionFor(read);
    return needed === undefined || position?.isLeader !== true || position.term < needed.term;
  }

  /** Keeps later reads from going backwards. Call it before the caller gets the result from `connection`. */
  answered(connection: DqliteConnection): void {
    this.#options.replica?.observe(connection.position);
  }

  /** Rejects new reads, waits for the others until `grace`, and closes all connections. Idempotent. */
  async close(reason: DqliteError, grace: Deadline): Promise<void> {
    if (this.#closed !== undefined) return;
    this.#closed = reason;
    this.#unsubscribe?.();
    await takeAll(this.slots.all, grace).catch(() => undefined);
    this.slots.close(reason);
    for (const connection of this.#open) connection.close();
    for (const release of this.#releases) release();
  }

  /** Takes a slot of this client and one of the member. Returns a function that frees both. */
  async #takeSlots(replica: Replica, use: ConnectionUse, deadline: Deadline): Promise<() => void> {
    const [own, readers] = [this.slots.of(use), replica.readers.of(use)];
    if (!own.tryAcquire()) await own.acquire(deadline);
    try {
      if (!readers.tryAcquire()) await readers.acquire(deadline);
    } catch (error) {
      own.release();
      throw error;
    }
    return () => {
      readers.release();
      own.release();
    };
  }

  /** Never rejects, because the leader can answer whatever has failed here. */
  async #connectionAt(
    replica: Replica,
    needed: Position,
    deadline: Deadline,
  ): Promise<DqliteConnection | 'unusable' | 'unreachable'> {
    if (!replica.hasCopy) return 'unusable';
    let connection = this.#idle.pop();
    while (connection?.closed === true) connection = this.#idle.pop();
    try {
      connection ??= await this.#connect(replica.address, deadline);
      if (hasReached(connection, needed) || (await this.#catchUp(connection, needed, deadline))) {
        if (connection.isLocal) return connection;
        // The database may not exist before the node has caught up.
        await connection.openLocal(this.#options.database, deadline.remainder);
        return connection;
      }
      this.#idle.push(connection);
      return 'unusable';
    } catch (error) {
      connection?.close();
      return isDqliteError(error, 'SQL') ? 'unusable' : 'unreachable';
    }
  }

  async #connect(address: string, deadline: Deadline): Promise<DqliteConnection> {
    // A hung database process does not accept connections.
    const wait = {
      signal: deadline.signal,
      deadlineMs: Math.min(deadline.remainingMs, POLL_TIMEOUT_MS),
    };
    const connection = await DqliteConnection.connect({
      ...this.#options.connection,
      ...wait,
      address,
    });
    this.#open.add(connection);
    connection.onClose(() => this.#open.delete(connection));
    if (this.#closed !== undefined) connection.close();
    return connection;
  }

  async #catchUp(
    connection: DqliteConnection,
    needed: Position,
    deadline: Deadline,
  ): Promise<boolean> {
    const startedAt = performance.now();
    for (let isLast = false; !isLast; await deadline.pause(1, WHAT)) {
      isLast = performance.now() - startedAt > CATCH_UP_MS;
      await connection.applyUpTo(needed, deadline);
      if (hasReached(connection, needed)) return true;
      if (startedAt - this.#laggedAt < LAGGING_MS) return false;
    }
    this.#laggedAt = performance.now();
    return false;
  }

  #checkOut(connection: DqliteConnection, freeSlots: () => void): PooledConnection {
    this.counts.localReads++;
    const release = (): void => {
      if (!this.#releases.delete(release)) return;
      if (connection.isReusable) this.#idle.push(connection);
      else connection.close();
      freeSlots();
    };
    this.#releases.add(release);
    return { connection, release, tryMarkSharing: () => false };
  }
}

function hasReached({ position }: DqliteConnection, needed: Position): boolean {
  return position !== undefined && position.index >= needed.index;
}
