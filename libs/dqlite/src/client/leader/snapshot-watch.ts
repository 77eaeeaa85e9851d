/**
 * Aborts reads that hold an old snapshot for too long. While any read is open, the leader cannot checkpoint, and keeps
 * every written page in memory.
 */
import { DqliteError } from '../../errors/index.js';
import { clearTimeout, setTimeout } from '../../timers.js';
import type { DqliteConnection } from '../connection/connection.js';

const PAGE_BYTES = 4096;
const MIB = 2 ** 20;
const CHECK_INTERVAL_MS = 500;
/** A read of up to this duration is never ended. The leader waits for it instead (docs/internals/overload.md). */
const LONG_READ_MS = 2_000;
const MAX_PAGES = 2 ** 32 - 1;

/**
 * The default limit, in bytes beyond the size of the database. Allowing for that size lets a large database be backed
 * up under load.
 */
export const DEFAULT_RETAINED_BYTES = 256 * MIB;
/**
 * Builds of libdqlite other than the pinned engine do not report how much they retain. On those, a snapshot may be idle
 * for this long.
 */
export const IDLE_SNAPSHOT_MS = 60_000;

export interface SnapshotWatchOptions {
  readonly connections: () => Iterable<DqliteConnection>;
  /** Returns the only value of a query on the leader. It must not wait for the application's connections. */
  readonly queryValue: (sql: string) => Promise<unknown>;
  readonly maxRetainedBytes: number;
}

/** One snapshot under observation. */
interface Observed {
  readonly snapshot: unknown;
  readonly progress: number;
  readonly ageMs: number;
  readonly idleMs: number;
  /** What the leader retained when it was first measured during this snapshot. */
  firstRetainedBytes?: number | undefined;
}

export class SnapshotWatch {
  readonly #options: SnapshotWatchOptions;
  #observed = new Map<DqliteConnection, Observed>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: SnapshotWatchOptions) {
    this.#options = options;
  }

  /** The limit, if the leader has to be told. With its default, the leader would end reads before this watch does. */
  get raisedLimitPages(): number | undefined {
    const { maxRetainedBytes } = this.#options;
    if (!(maxRetainedBytes > DEFAULT_RETAINED_BYTES)) return undefined;
    return Math.min(Math.ceil(maxRetainedBytes / PAGE_BYTES), MAX_PAGES);
  }

  /** Starts watching until no connection is in use. Does nothing if the watch is running. */
  wake(): void {
    if (this.#timer !== undefined || this.#isClosed) return;
    this.#timer = setTimeout(() => void this.#check(), CHECK_INTERVAL_MS).unref();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  async #check(): Promise<void> {
    const longLived = this.#observe();
    for (const [connection, { idleMs }] of longLived) {
      if (connection.hasPinnedEngine || idleMs < IDLE_SNAPSHOT_MS) continue;
      end(connection, `it was idle for ${IDLE_SNAPSHOT_MS / 1_000} s`);
    }
    const measurable = longLived.filter(([connection]) => connection.hasPinnedEngine);
    // Ignore a failure, because there are no writes without a leader. The next check measures again.
    if (measurable.length > 0) await this.#endIfRetaining(measurable).catch(() => undefined);
    this.#timer = undefined;
    if ([...this.#options.connections()].length > 0) this.wake();
  }

  /** Returns the snapshots that were also open at the previous check. */
  #observe(): (readonly [DqliteConnection, Observed])[] {
    const previous = this.#observed;
    const longLived: (readonly [DqliteConnection, Observed])[] = [];
    this.#observed = new Map();
    for (const connection of this.#options.connections()) {
      const { snapshot, progress } = connection;
      if (snapshot === undefined) continue;
      const before = previous.get(connection);
      if (before?.snapshot !== snapshot) {
        this.#observed.set(connection, { snapshot, progress, ageMs: 0, idleMs: 0 });
        continue;
      }
      const isIdle = before.progress === progress && !connection.isAwaitingResponse;
      const idleMs = isIdle ? before.idleMs + CHECK_INTERVAL_MS : 0;
      const now = { ...before, progress, ageMs: before.ageMs + CHECK_INTERVAL_MS, idleMs };
      this.#observed.set(connection, now);
      longLived.push([connection, now]);
    }
    return longLived;
  }

  async #endIfRetaining(
    longLived: readonly (readonly [DqliteConnection, Observed])[],
  ): Promise<void> {
    const { queryValue, maxRetainedBytes } = this.#options;
    const retainedBytes = Number(await queryValue('PRAGMA microcluster_wal_pages')) * PAGE_BYTES;
    for (const [, observed] of longLived) observed.firstRetainedBytes ??= retainedBytes;
    if (!(retainedBytes > maxRetainedBytes)) return;
    const databaseBytes = Number(await queryValue('PRAGMA page_count')) * PAGE_BYTES;
    if (!(retainedBytes > databaseBytes + maxRetainedBytes)) return;
    for (const [connection, { snapshot, ageMs, firstRetainedBytes = Infinity }] of longLived) {
      if (ageMs < LONG_READ_MS) continue;
      // Spare a snapshot during which the retained size has not grown.
      if (connection.snapshot !== snapshot || retainedBytes <= firstRetainedBytes) continue;
      end(connection, `it made the leader retain ${Math.round(retainedBytes / MIB)} MiB of writes`);
    }
  }
}

function end(connection: DqliteConnection, reason: string): void {
  connection.abandon(new DqliteError('SNAPSHOT_TOO_OLD', { reason }));
}
