/** The pinned engine's functions for faults of the disk and the files (docs/internals/storage.md). None of them blocks. */
import { DqliteError } from '../errors/index.js';
import { InternalPart } from '../internal-part.js';
import { bindIfPresent, type NodePointer } from './library.js';

/** A hash of a database's used pages after the entry `index`. The index is 0 if the node could not complete it. */
export interface DataHash {
  readonly index: bigint;
  readonly value: bigint;
}

interface Functions {
  readonly exitOnError: () => void;
  readonly rewriteFiles: (node: NodePointer) => void;
  readonly unreadableSnapshot: (node: NodePointer) => number | bigint;
  readonly expectMarker: (node: NodePointer, marker: bigint) => void;
  readonly readHash: (node: NodePointer, marker: bigint, result: BigUint64Array) => boolean;
}

function findFunctions(): Functions | undefined {
  return bindIfPresent('microcluster_read_hash', (handle) => ({
    exitOnError: handle.func('void microcluster_enable_exit_on_error()'),
    rewriteFiles: handle.func('void microcluster_rewrite_files(void *)'),
    unreadableSnapshot: handle.func('uint64_t microcluster_unreadable_snapshot(void *)'),
    expectMarker: handle.func('void microcluster_expect_marker(void *, uint64_t)'),
    readHash: handle.func('bool microcluster_read_hash(void *, uint64_t, void *)'),
  }));
}

/** Makes this process exit when one of its nodes fails to store its log. Does nothing on other builds. */
export function exitOnStorageError(): void {
  findFunctions()?.exitOnError();
}

/** See `NodeStorage.reservedTables`. No node of this process may be running. Does nothing on other builds. */
export function reserveTables(tables: readonly string[], updates: readonly string[]): void {
  const lines = (names: readonly string[]): string => names.map((name) => `${name}\n`).join('');
  bindIfPresent<(tables: string, updates: string) => void>(
    'microcluster_reserve_tables',
    (handle) => handle.func('void microcluster_reserve_tables(const char *, const char *)'),
  )?.(lines(tables), lines(updates));
}

/** Of a `DqliteNode`. */
export const nativeStorage = new InternalPart<object, NativeStorage>();

/** `NodeStorage` describes the requests. */
export class NativeStorage {
  readonly #functions = findFunctions();
  readonly #setCapacity = bindIfPresent<(node: NodePointer, bytes: number) => void>(
    'microcluster_set_capacity',
    (handle) => handle.func('void microcluster_set_capacity(void *, uint64_t)'),
  );
  readonly #setMemory = bindIfPresent<
    (node: NodePointer, usable: number, allocatable: number) => void
  >('microcluster_set_memory', (handle) =>
    handle.func('void microcluster_set_memory(void *, uint64_t, uint64_t)'),
  );
  readonly #writeProgress = bindIfPresent<() => number | bigint>(
    'microcluster_write_progress',
    (handle) => handle.func('uint64_t microcluster_write_progress()'),
  );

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
    return node === undefined ? 0n : BigInt(this.#functions?.unreadableSnapshot(node) ?? 0);
  }

  /** Grows with each durable write of this process's nodes, and each part of a long one. Always 0 on other builds. */
  get writeProgress(): number {
    return Number(this.#writeProgress?.() ?? 0);
  }

  setCapacity(bytes: number): void {
    this.#setCapacity?.(this.#node(), bytes);
  }

  /** The pinned engine of version 0.5 ignores the second value. */
  setMemory(usable: number, allocatable: number): void {
    this.#setMemory?.(this.#node(), usable, allocatable);
  }

  rewriteFiles(): void {
    this.#pinned().rewriteFiles(this.#node());
  }

  expectMarker(marker: bigint): void {
    this.#pinned().expectMarker(this.#node(), marker);
  }

  /** Returns `undefined` until the node has applied `marker` and hashed the database. */
  readHash(marker: bigint): DataHash | undefined {
    const result = new BigUint64Array(2);
    if (!this.#pinned().readHash(this.#node(), marker, result)) return undefined;
    const [index = 0n, value = 0n] = result;
    return { index, value };
  }

  #pinned(): Functions {
    if (this.#functions !== undefined) return this.#functions;
    throw new DqliteError('MISUSE', {
      what: 'A verification',
      reason: 'it needs the pinned engine',
    });
  }

  #node(): NodePointer {
    const node = this.running();
    if (node === undefined) throw new DqliteError('NOT_OPEN', { what: 'The local node' });
    return node;
  }
}
