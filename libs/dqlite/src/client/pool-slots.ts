/**
 * Limits the connections that a pool has in use. Each use has its own limit, because a consumer decides how long a stream
 * or a lease keeps its connection. With one limit, a few slow downloads would stop every other read.
 */
import type { DqliteError } from '../errors/index.js';
import { performance } from '../timers.js';
import type { Deadline } from './deadline.js';
import { FifoLock, type Waiter } from './fifo-lock.js';

/** What a connection is used for. A `lease` is a transaction, or a query runner that keeps its connection. */
export type ConnectionUse = 'statement' | 'stream' | 'lease';

export interface UseOption {
  /** @internal Which limit of the pool applies. Default `lease`. */
  readonly use?: ConnectionUse;
}

export interface PoolExhaustion {
  /** @internal What has held all of its connections for some seconds, such as `streams`. */
  readonly connectionsHeldBy?: readonly string[];
}

const USES: readonly ConnectionUse[] = ['statement', 'stream', 'lease'];

/** The names of the uses in messages. */
const CONNECTION_USERS: Readonly<Record<ConnectionUse, string>> = {
  statement: 'statements',
  stream: 'streams',
  lease: 'transactions and query runners',
};

/** The limit of each use for internal calls, which have their own slots so that an application cannot starve the daemon. */
const INTERNAL_CONNECTIONS = 2;

/** Slots are exhausted if none has been free for this long, and a new caller would wait for at least `LONG_WAIT_MS`. */
const EXHAUSTED_MS = 5_000;
const LONG_WAIT_MS = 1_000;

/** The slots of one use. */
export class Slots extends FifoLock {
  #fullSince = 0;
  #grantedAt = 0;

  override tryAcquire(): boolean {
    if (!super.tryAcquire()) return false;
    if (this.isFull) this.#fullSince = this.#grantedAt = performance.now();
    return true;
  }

  /** A busy pool is always full too, but it passes its slots on quickly. */
  isExhausted(now: number): boolean {
    if (!this.isFull || now - this.#fullSince < EXHAUSTED_MS) return false;
    const calledAt = super.next()?.deadline.startedAt ?? Infinity;
    return now - Math.min(this.#grantedAt, calledAt) >= LONG_WAIT_MS;
  }

  protected override next(): Waiter | undefined {
    const waiter = super.next();
    if (waiter !== undefined) this.#grantedAt = performance.now();
    return waiter;
  }
}

type SlotsByUse = Readonly<Record<ConnectionUse, Slots>>;

export class PoolSlots {
  readonly #ordinary: SlotsByUse;
  readonly #priority: SlotsByUse;
  readonly #internal: SlotsByUse;

  /** @param limiter names what sets `size`, in the message of a timeout */
  constructor(size: number, limiter = 'poolSize') {
    this.#ordinary = slotsByUse(size, limiter);
    this.#priority = slotsByUse(size, limiter);
    this.#internal = slotsByUse(INTERNAL_CONNECTIONS, 'the reserve for internal calls');
  }

  get all(): Slots[] {
    return [this.#ordinary, this.#priority, this.#internal].flatMap((it) => Object.values(it));
  }

  /** The number of waiting calls without priority. */
  get waiting(): number {
    return USES.reduce((sum, use) => sum + this.#ordinary[use].waiting, 0);
  }

  /** Without `call`, returns the slots of calls without priority. */
  of(use: ConnectionUse, call?: Deadline, isInternal = false): Slots {
    if (isInternal) return this.#internal[use];
    return call?.hasPriority === true ? this.#priority[use] : this.#ordinary[use];
  }

  close(error: DqliteError): void {
    for (const slots of this.all) slots.close(error);
  }

  /** Names the uses for which any of `pools` has had no free connection for some seconds, apart from those with priority. */
  static exhaustedBy(pools: readonly (PoolSlots | undefined)[]): string[] {
    const now = performance.now();
    const uses = USES.filter((use) => pools.some((pool) => pool?.of(use).isExhausted(now)));
    return uses.map((use) => CONNECTION_USERS[use]);
  }
}

/**
 * Waits for every slot of `locks`, and returns a function that frees them.
 *
 * @throws DqliteError `TIMEOUT` or `ABORTED`; no slot stays taken in that case
 */
export async function takeAll(locks: readonly FifoLock[], deadline: Deadline): Promise<() => void> {
  const taken: FifoLock[] = [];
  const release = (): void => {
    for (const lock of taken.splice(0)) lock.release();
  };
  const take = async (lock: FifoLock): Promise<void> => {
    await lock.acquire(deadline);
    taken.push(lock);
  };
  const results = await Promise.allSettled(
    locks.flatMap((lock) => Array.from({ length: lock.size }, () => take(lock))),
  );
  const rejected = results.find((result) => result.status === 'rejected');
  if (rejected === undefined) return release;
  release();
  throw rejected.reason;
}

function slotsByUse(size: number, limiter: string): SlotsByUse {
  const slots = (use: ConnectionUse): Slots =>
    new Slots(
      `Waiting for a free connection (${limiter} allows ${size} ${CONNECTION_USERS[use]} at a time)`,
      size,
    );
  return { statement: slots('statement'), stream: slots('stream'), lease: slots('lease') };
}
