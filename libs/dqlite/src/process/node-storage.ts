/** The state of a supervised node's disk and files, and the requests that verify them (docs/internals/storage.md). */
import { EventEmitter } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { DqliteError } from '../errors/index.js';
import { damageOf } from '../native/damage.js';
import type { DataHash } from '../native/native-storage.js';
import { sleep } from '../timers.js';
import { DatabaseChild } from './database-child.js';
import type { ChildRequest, StorageEvent } from './messages.js';

const HASH_POLL_MS = 50;
/** libdqlite's text for `RAFT_NOSPACE`. */
const NO_SPACE = 'Not enough disk space';

interface Events {
  /** {@link NodeStorage.failure} has appeared or disappeared. */
  change: [];
  /** The node has dropped or rewritten a damaged file, and has lost nothing. */
  replaced: [damage: string];
  /** The process has exited, and its files are too damaged for a restart. */
  damaged: [damage: string];
}

export class NodeStorage extends EventEmitter<Events> {
  /** The tables that may grow while the database is full. Set them before the node starts. */
  reservedTables: readonly string[] = [];
  /** Like {@link reservedTables}, but only for updates. */
  reservedUpdates: readonly string[] = [];
  readonly #child: () => DatabaseChild | undefined;
  #failure: StorageEvent | undefined;
  readonly #limits = new Map<string, { child: DatabaseChild; limit: ChildRequest }>();

  constructor(child: () => DatabaseChild | undefined) {
    super();
    this.#child = child;
  }

  /** Why the node cannot store entries. It lasts across restarts of the process, until a write has completed in time. */
  get failure(): string | undefined {
    return this.#failure?.detail;
  }

  /** Whether the failure is a write that does not complete, which the node survives. */
  get isHung(): boolean {
    return this.#failure?.kind === 'hung';
  }

  /** Whether the failure is an entry or a snapshot from the leader that does not fit on the disk. */
  get lacksSpace(): boolean {
    return this.failure?.includes(NO_SPACE) === true;
  }

  /**
   * Tells the node how much disk space its files may take. Call it periodically, because a restarted process has no
   * limit.
   */
  setCapacity(bytes: number, signal: AbortSignal): Promise<void> {
    return this.#setLimit({ type: 'set-capacity', bytes }, signal);
  }

  /**
   * Like {@link setCapacity}, for the node's memory (docs/internals/memory.md). A value of 0 sets no limit.
   *
   * @param bytes what the databases and the log can rely on
   * @param allocatable what they, and the open transaction, could get now
   */
  setMemory(bytes: number, signal: AbortSignal, allocatable = 0): Promise<void> {
    return this.#setLimit({ type: 'set-memory', bytes, allocatable }, signal);
  }

  /** Called by the supervisor with each report of the process. */
  record(event: StorageEvent): void {
    if (event.kind === 'replaced') return void this.emit('replaced', event.detail);
    const failure = event.kind === 'working' ? undefined : event;
    if (failure?.kind === this.#failure?.kind) return;
    this.#failure = failure;
    this.emit('change');
  }

  /** Called by the supervisor when a restart has failed because of the directory. */
  recordFailedStart(error: Error): void {
    const damage = damageOf(error);
    this.record({ kind: 'failed', detail: damage ?? error.message });
    if (damage !== undefined) this.emit('damaged', damage);
  }

  /** Reads all files in `directory`, and describes the damaged ones. It uses a process of its own, because it blocks. */
  async findDamagedFiles(directory: string, signal: AbortSignal): Promise<readonly string[]> {
    const child = DatabaseChild.spawn();
    try {
      return (await child.request({ type: 'check-files', directory }, signal)).damage ?? [];
    } finally {
      child.kill();
    }
  }

  /** Makes the node replace its files with a snapshot of its memory, as soon as it has an entry after its last one. */
  async rewriteFiles(signal: AbortSignal): Promise<void> {
    await this.#running().request({ type: 'rewrite-files' }, signal);
  }

  /** Makes the node hash a database when it applies the next entry that contains `marker`, in little-endian order. */
  async expectMarker(marker: bigint, signal: AbortSignal): Promise<void> {
    await this.#running().request({ type: 'expect-marker', marker }, signal);
  }

  /** Waits for the hash that {@link expectMarker} has requested. */
  async hash(marker: bigint, signal: AbortSignal): Promise<DataHash> {
    for (const child = this.#running(); ; await sleep(HASH_POLL_MS, { signal })) {
      const { hash } = await child.request({ type: 'hash', marker }, signal);
      if (hash !== undefined) return hash;
    }
  }

  async #setLimit(limit: ChildRequest, signal: AbortSignal): Promise<void> {
    const [child, current] = [this.#running(), this.#limits.get(limit.type)];
    if (current?.child === child && isDeepStrictEqual(current.limit, limit)) return;
    await child.request(limit, signal);
    this.#limits.set(limit.type, { child, limit });
  }

  #running(): DatabaseChild {
    const child = this.#child();
    if (child === undefined) throw new DqliteError('NOT_OPEN', { what: 'The local node' });
    return child;
  }
}
