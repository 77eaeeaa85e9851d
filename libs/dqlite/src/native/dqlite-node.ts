/**
 * A state machine around one native dqlite node. It never calls libdqlite in a state in which libdqlite would abort
 * the process.
 */
import { DqliteError } from '../errors/index.js';
import type { NodeInfo, NodeRole } from '../values.js';
import { damagedFiles, unusableDirectory } from './damage.js';
import { DirectoryLock } from './directory-lock.js';
import { limitPreallocation } from './file-system.js';
import { koffi } from './koffi.js';
import { findLibrary, type LoadedLibrary, type NodePointer } from './library.js';
import { prepareLog } from './log-check/log-check.js';
import { NativeStorage } from './native-storage.js';
import { tuneListener } from './node-sockets.js';
import { intervalScale } from './snapshot-interval.js';

/** `created` --start--> `starting` --> `running` --stop--> `stopping` --> `closed`; a failure leads to `closed`. */
export type DqliteNodeState = 'created' | 'starting' | 'running' | 'stopping' | 'closed';

export interface DqliteNodeOptions {
  /** Unsigned 64-bit, not 0. */
  readonly id: bigint;
  /** The `ip:port` at which other nodes reach this one. */
  readonly address: string;
  /** An existing directory for the Raft files. It stays locked until the node is stopped or closed. */
  readonly directory: string;
  /** IPv4 literal with port, or `@` for an abstract unix socket with a free name. */
  readonly bindAddress: string;
  /**
   * Returns a connected or connecting stream socket to the node at `address`. libdqlite takes ownership of the
   * descriptor. The function runs on the JavaScript thread while a libdqlite thread waits, so it must not block. If it
   * throws, libdqlite treats the peer as unreachable and retries later.
   */
  readonly connect: (address: string) => number;
  readonly failureDomain?: bigint | undefined;
  /** One-way latency, milliseconds, 1 to 3,600,000. Default 200. */
  readonly networkLatencyMs?: number | undefined;
  /** See `NodeStartOptions.snapshot`. */
  readonly snapshot?: { readonly threshold: number; readonly trailing: number } | undefined;
  /** See `NodeStartOptions.reservedBytes`. */
  readonly reservedBytes?: number | undefined;
}

export const DEFAULT_LATENCY_MS = 200;
const NODE_INFO_BYTES = 32n;
const ROLE_CODES: Readonly<Record<NodeRole, bigint>> = { voter: 0n, 'stand-by': 1n, spare: 2n };
const MISUSE = 2;
/** The pinned engine's message for a snapshot that matches its checksum, but fails SQLite's check. */
const CORRUPT_DATABASE = 'restore snapshot: persisted data is corrupted';

/**
 * A native node. A call in the wrong state fails with `NODE_STATE` and leaves the node unchanged.
 *
 * @example
 * const node = DqliteNode.create({ id: BOOTSTRAP_ID, address, directory, bindAddress: '@', connect });
 * await node.start();
 * // ... disconnect the clients ...
 * await node.stop();
 */
export class DqliteNode {
  readonly options: DqliteNodeOptions;
  /** @internal */
  readonly storage: NativeStorage;
  readonly #library: LoadedLibrary;
  readonly #lock: DirectoryLock;
  readonly #pointer: NodePointer;
  #callback: bigint | undefined;
  #state: DqliteNodeState = 'created';
  #bindAddress = '';
  #settled: Promise<void> = Promise.resolve();

  private constructor(
    options: DqliteNodeOptions,
    library: LoadedLibrary,
    lock: DirectoryLock,
    pointer: NodePointer,
    droppedFiles: readonly string[],
  ) {
    this.options = options;
    this.#library = library;
    this.#lock = lock;
    this.#pointer = pointer;
    const running = () => (this.#state === 'running' ? pointer : undefined);
    this.storage = new NativeStorage(running, droppedFiles);
  }

  /**
   * Locks the directory, checks its files and creates the native object, without starting it.
   *
   * @throws DqliteError `LIBRARY_MISSING`, `DIRECTORY_LOCKED`, `LATER_FORMAT`, `STATE_FILES`, or
   * `NODE_START_FAILED` with the reason
   */
  static create(options: DqliteNodeOptions): DqliteNode {
    const { address, directory } = options;
    const failed = (reason: string) => new DqliteError('NODE_START_FAILED', { address, reason });
    if (options.id <= 0n || options.id >= 1n << 64n) {
      throw failed(`${options.id} is not a node id; use a positive 64-bit number`);
    }
    if (address === '' || address.includes('\0')) throw failed('it has no usable address');
    const library = findLibrary();
    const lock = DirectoryLock.acquire(directory);
    try {
      limitPreallocation(directory);
      const dropped = prepareLog(directory);
      const out = new BigUint64Array(1);
      const code = library.create(options.id, address, directory, out);
      const pointer = out[0] ?? 0n;
      if (code === 0) return new DqliteNode(options, library, lock, pointer, dropped);
      // On failure, libdqlite may return an object that holds the error message and must be destroyed.
      const detail = pointer === 0n ? null : library.errorMessage(pointer);
      if (pointer !== 0n) library.destroy(pointer);
      throw failed(unusableDirectory(directory, code, detail));
    } catch (error) {
      lock.release();
      throw error;
    }
  }

  get state(): DqliteNodeState {
    return this.#state;
  }

  /** The bound address: a TCP address or `@name`. Empty before {@link start}. */
  get bindAddress(): string {
    return this.#bindAddress;
  }

  /**
   * The index of the first committed entry that this node has not applied. It is 0 if there is none, or if the node is
   * not a running leader.
   */
  get waitingIndex(): bigint {
    if (this.#state !== 'running') return 0n;
    return BigInt(this.#library.waitingIndex(this.#pointer));
  }

  /**
   * Applies the options, binds and starts the node. Resolves when the node has loaded its snapshot and log, and accepts
   * connections.
   *
   * @throws DqliteError `NODE_STATE` unless the state is `created`; `NODE_START_FAILED`, after which the node is closed
   */
  async start(): Promise<void> {
    if (this.#state !== 'created') throw this.#misused('start it');
    this.#state = 'starting';
    const attempt = this.#start();
    this.#settled = attempt.catch(() => undefined);
    await attempt;
  }

  /**
   * Stops the node and releases its resources. Disconnect its clients first (dqlite-protocol.md, rule 13), because
   * libdqlite aborts if a result is still being sent. Safe to call repeatedly or during the start: every call waits for
   * the same stop.
   */
  async stop(): Promise<void> {
    if (this.#state === 'starting') await this.#settled;
    if (this.#state === 'running') {
      this.#state = 'stopping';
      this.#settled = this.#stop();
    }
    if (this.#state === 'created') this.close();
    await this.#settled;
  }

  /**
   * Releases a node that was never started. Does nothing if the node is already closed.
   *
   * @throws DqliteError `NODE_STATE` if the node is starting, running or stopping
   */
  close(): void {
    if (this.#state === 'closed') return;
    if (this.#state !== 'created') throw this.#misused('close it');
    this.#release();
  }

  /**
   * Rewrites the Raft configuration in the directory of a node that has not been started. Call it once, then close the
   * node.
   *
   * @throws DqliteError `NODE_STATE` unless the state is `created`; `NODE_START_FAILED` with libdqlite's reason
   */
  recover(members: readonly NodeInfo[]): void {
    if (this.#state !== 'created') throw this.#misused('recover it');
    const ffi = koffi();
    const addresses = members.map((member) => Buffer.from(`${member.address}\0`, 'utf8'));
    const rows = members.flatMap(({ id, role }, index) => [
      NODE_INFO_BYTES,
      id,
      ffi.address(addresses[index]),
      ROLE_CODES[role],
    ]);
    const code = this.#library.recover(this.#pointer, BigUint64Array.from(rows), members.length);
    this.#check(code, 'recovering it');
    // Keeps the buffers alive until here. The native call received only their addresses, as integers.
    addresses.length = 0;
  }

  async #start(): Promise<void> {
    try {
      this.#configure();
      const code = await this.#library.start(this.#pointer);
      if (code !== 0) {
        const { address, directory } = this.options;
        const detail = this.#library.errorMessage(this.#pointer);
        if (detail?.endsWith(CORRUPT_DATABASE) === true) {
          throw damagedFiles(directory, {
            file: '',
            reason: 'its snapshot holds a corrupt database',
          });
        }
        const reason = unusableDirectory(directory, code, detail);
        throw new DqliteError('NODE_START_FAILED', { address, reason });
      }
      this.#state = 'running';
    } catch (error) {
      this.#release();
      throw error;
    }
  }

  #configure(): void {
    const { networkLatencyMs, snapshot, failureDomain, bindAddress } = this.options;
    const library = this.#library;
    const node = this.#pointer;
    const latency = networkLatencyMs ?? DEFAULT_LATENCY_MS;
    this.#check(library.setNetworkLatencyMs(node, latency), `a latency of ${latency} ms`);
    if (snapshot === undefined) {
      library.scaleSnapshots(node, intervalScale(this.options.id));
    } else {
      const { threshold, trailing } = snapshot;
      this.#check(
        library.setSnapshotParameters(node, threshold, trailing),
        `a snapshot every ${threshold} entries with ${trailing} trailing entries`,
      );
    }
    library.reserveDiskSpace(node, this.options.reservedBytes ?? 0);
    if (failureDomain !== undefined) {
      this.#check(library.setFailureDomain(node, failureDomain), 'setting the failure domain');
    }
    this.#callback = koffi().register(this.#onConnect, library.connectCallback);
    this.#check(
      library.setConnectFunction(node, this.#callback, null),
      'setting the dial function',
    );
    this.#check(library.setBindAddress(node, bindAddress), `listening on ${bindAddress}`);
    this.#bindAddress = library.getBindAddress(node) ?? bindAddress;
    if (!this.#bindAddress.startsWith('@')) tuneListener(bindAddress);
  }

  /** Must not throw, and must set the descriptor if it reports success (rule 15). */
  readonly #onConnect = (_argument: unknown, address: string, out: unknown): number => {
    if (this.#state === 'stopping' || this.#state === 'closed') return 1;
    try {
      koffi().encode(out, 'int', this.options.connect(address));
      return 0;
    } catch {
      return 1;
    }
  };

  async #stop(): Promise<void> {
    try {
      await this.#library.stop(this.#pointer);
    } finally {
      this.#release();
    }
  }

  #release(): void {
    this.#state = 'closed';
    this.#library.destroy(this.#pointer);
    if (this.#callback !== undefined) koffi().unregister(this.#callback);
    this.#callback = undefined;
    this.#lock.release();
  }

  #check(code: number, what: string): void {
    if (code === 0) return;
    const detail = this.#library.errorMessage(this.#pointer);
    const kind = code === MISUSE ? 'is not possible' : `failed with code ${code}`;
    const reason = `${what} ${kind}${detail ? ` (${detail})` : ''}`;
    throw new DqliteError('NODE_START_FAILED', { address: this.options.address, reason });
  }

  #misused(action: string): DqliteError {
    return new DqliteError('NODE_STATE', { action, state: this.#state });
  }
}
