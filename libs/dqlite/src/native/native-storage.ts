/** The pinned engine's functions for faults of the disk and the files (docs/internals/storage.md). None of them blocks. */
import { DqliteError } from '../errors/index.js';
import { engineHandle, type NodePointer } from './library.js';

/** A hash of a database's used pages after the entry `index`. The index is 0 if the node could not complete it. */
export interface DataHash {
  readonly index: bigint;
  readonly value: bigint;
}

interface Functions {
  readonly writeProgress: () => number | bigint;
  readonly setCapacity: (node: NodePointer, bytes: number) => void;
  readonly setMemory: (node: NodePointer, usable: number, allocatable: number) => void;
  readonly rewriteFiles: (node: NodePointer) => void;
  readonly unreadableSnapshot: (node: NodePointer) => number | bigint;
  readonly expectMarker: (node: NodePointer, marker: bigint) => void;
  readonly readHash: (node: NodePointer, marker: bigint, result: BigUint64Array) => boolean;
}

function bindFunctions(): Functions {
  const handle = engineHandle();
  return {
    writeProgress: handle.func('uint64_t microcluster_write_progress()'),
    setCapacity: handle.func('void microcluster_set_capacity(void *, uint64_t)'),
    setMemory: handle.func('void microcluster_set_memory(void *, uint64_t, uint64_t)'),
    rewriteFiles: handle.func('void microcluster_rewrite_files(void *)'),
    unreadableSnapshot: handle.func('uint64_t microcluster_unreadable_snapshot(void *)'),
    expectMarker: handle.func('void microcluster_expect_marker(void *, uint64_t)'),
    readHash: handle.func('bool microcluster_read_hash(void *, uint64_t, void *)'),
  };
}

/** Makes this process exit when one of its nodes fails to store its log. */
export function exitOnStorageError(): void {
  engineHandle().func('void microcluster_enable_exit_on_error()')();
}

/** See `NodeStorage.reservedTables`. No node of this process may be running. */
export function reserveTables(tables: readonly string[], updates: readonly string[]): void {
  const lines = (names: readonly string[]): string => names.map((name) => `${name}\n`).join('');
  const reserve = engineHandle().func('void microcluster_reserve_tables(str, str)');
  reserve(lines(tables), lines(updates));
}

/** `NodeStorage` describes the requests. */
export class NativeStorage {
  readonly #functions = bindFunctions();

  /**
   * @param running returns the node while it is running
   * @param droppedFiles the damaged files that the node did not need, and has deleted before its start
   */
  constructor(
    private readonly running: () => NodePointer | undefined,
    readonly droppedFiles: readonly string[],
  ) {}

  /** The index of the last snapshot that the node could not read for a follower, or 0. */
  get unreadableSnapshot(): bigint {
    const node = this.running();
    return node === undefined ? 0n : BigInt(this.#functions.unreadableSnapshot(node));
  }

  /** Grows with each durable write of this process's nodes, and each part of a long one. */
  get writeProgress(): number {
    return Number(this.#functions.writeProgress());
  }

  setCapacity(bytes: number): void {
    this.#functions.setCapacity(this.#node(), bytes);
  }

  setMemory(usable: number, allocatable: number): void {
    this.#functions.setMemory(this.#node(), usable, allocatable);
  }

  rewriteFiles(): void {
    this.#functions.rewriteFiles(this.#node());
  }

  expectMarker(marker: bigint): void {
    this.#functions.expectMarker(this.#node(), marker);
  }

  /** Returns `undefined` until the node has applied `marker` and hashed the database. */
  readHash(marker: bigint): DataHash | undefined {
    const result = new BigUint64Array(2);
    if (!this.#functions.readHash(this.#node(), marker, result)) return undefined;
    const [index = 0n, value = 0n] = result;
    return { index, value };
  }

  #node(): NodePointer {
    const node = this.running();
    if (node === undefined) throw new DqliteError('NOT_OPEN', { what: 'The local node' });
    return node;
  }
}
