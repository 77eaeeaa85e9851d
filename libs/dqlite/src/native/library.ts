/** Loads the pinned engine, and binds the functions that a node needs (dqlite-protocol.md, rule 2). */
import { promisify } from 'node:util';
import type { LibraryHandle, TypeObject } from 'koffi';
import { DqliteError } from '../errors/index.js';
import { koffi, loadFirst } from './koffi.js';
import { PINNED_ENGINE, pinnedEngineFiles } from './pinned-engine.js';

/** The address of a native node; 0 is NULL. */
export type NodePointer = bigint;

/** A native function that may block, and therefore runs on a koffi worker thread. */
type BlockingFunction = (node: NodePointer) => Promise<number>;

/** The functions of the pinned engine's C API. */
export interface LoadedLibrary {
  /** The name or path that it was loaded from. */
  readonly file: string;
  /** Type of the connect callback, for `koffi.register`. */
  readonly connectCallback: TypeObject;
  readonly create: (id: bigint, address: string, directory: string, node: BigUint64Array) => number;
  readonly destroy: (node: NodePointer) => void;
  readonly setBindAddress: (node: NodePointer, address: string) => number;
  readonly getBindAddress: (node: NodePointer) => string | null;
  readonly setConnectFunction: (node: NodePointer, callback: bigint, argument: null) => number;
  readonly setNetworkLatencyMs: (node: NodePointer, ms: number) => number;
  readonly setFailureDomain: (node: NodePointer, domain: bigint) => number;
  readonly setSnapshotParameters: (
    node: NodePointer,
    threshold: number,
    trailing: number,
  ) => number;
  readonly start: BlockingFunction;
  readonly stop: BlockingFunction;
  /**
   * `members` has four words per member: the row size, id, address and role. It is not a koffi struct, because koffi
   * confuses anonymous types if the library is loaded twice.
   */
  readonly recover: (node: NodePointer, members: BigUint64Array, count: number) => number;
  readonly errorMessage: (node: NodePointer) => string | null;
  /**
   * On a leader, the index of the first committed entry that it has not applied, as of Raft's last tick; otherwise 0.
   * Does not block.
   */
  readonly waitingIndex: (node: NodePointer) => number | bigint;
  /** Makes this process write a backtrace to stderr when it gets a fatal signal. */
  readonly reportCrashes: () => void;
  /** Makes the snapshot interval follow the size of the data, multiplied by `scale`. */
  readonly scaleSnapshots: (node: NodePointer, scale: number) => void;
  /** Sets the free disk space, in bytes, that entries and snapshots must leave. */
  readonly reserveDiskSpace: (node: NodePointer, bytes: number) => void;
}

const found = new Map<string, LoadedLibrary>();

/**
 * Loads the pinned engine, once for each process. It accepts no other build of libdqlite, because those can lose
 * acknowledged writes.
 *
 * @param environment may supply `MICROCLUSTER_LIBDQLITE`, the path of a pinned engine to load instead of the installed one
 * @throws DqliteError `LIBRARY_MISSING` if the engine is not installed, cannot be loaded, or has another revision
 */
export function findLibrary(environment: NodeJS.ProcessEnv = process.env): LoadedLibrary {
  const named = environment['MICROCLUSTER_LIBDQLITE'] ?? '';
  const library = found.get(named) ?? load(named ? [named] : pinnedEngineFiles('libdqlite.so.0'));
  found.set(named, library);
  return library;
}

/** For binding other functions of the pinned engine, or of the libraries that it links to. */
export function engineHandle(): LibraryHandle {
  return koffi().load(findLibrary().file, { deep: true });
}

function load(files: readonly string[]): LoadedLibrary {
  const { handle, file } = loadFirst(files, (cause) => {
    const detail = cause?.message.replace(/^Failed to load shared library: /, '');
    return unusable(detail === undefined ? 'it is not installed' : `${files[0]}: ${detail}`, cause);
  });
  const revision = revisionOf(handle);
  if (revision === PINNED_ENGINE.revision) return bind(handle, file);
  throw unusable(
    revision === undefined
      ? `${file} is another library`
      : `${file} has revision ${revision}, but this release needs revision ${PINNED_ENGINE.revision}`,
  );
}

function unusable(reason: string, cause?: Error): DqliteError {
  return new DqliteError('LIBRARY_MISSING', { reason }, { cause });
}

function revisionOf(handle: LibraryHandle): number | undefined {
  try {
    return handle.func('int microcluster_engine_revision()')();
  } catch {
    return undefined;
  }
}

function bind(handle: LibraryHandle, file: string): LoadedLibrary {
  const ffi = koffi();
  const callback = ffi.pointer(ffi.proto('int', ['void *', 'const char *', 'void *']));
  return {
    file,
    connectCallback: callback,
    create: handle.func('int dqlite_node_create(uint64_t, str, str, void *)'),
    destroy: handle.func('void dqlite_node_destroy(void *)'),
    setBindAddress: handle.func('int dqlite_node_set_bind_address(void *, str)'),
    getBindAddress: handle.func('str dqlite_node_get_bind_address(void *)'),
    setConnectFunction: handle.func('dqlite_node_set_connect_func', 'int', [
      'void *',
      callback,
      'void *',
    ]),
    setNetworkLatencyMs: handle.func('int dqlite_node_set_network_latency_ms(void *, uint32_t)'),
    setFailureDomain: handle.func('int dqlite_node_set_failure_domain(void *, uint64_t)'),
    setSnapshotParameters: handle.func('int dqlite_node_set_snapshot_params(void *, uint, uint)'),
    start: promisify<NodePointer, number>(handle.func('int dqlite_node_start(void *)').async),
    stop: promisify<NodePointer, number>(handle.func('int dqlite_node_stop(void *)').async),
    recover: handle.func('int dqlite_node_recover_ext(void *, void *, int)'),
    errorMessage: handle.func('str dqlite_node_errmsg(void *)'),
    waitingIndex: handle.func('uint64_t microcluster_waiting_index(void *)'),
    reportCrashes: handle.func('void microcluster_report_crashes()'),
    scaleSnapshots: handle.func('void microcluster_scale_snapshots(void *, double)'),
    reserveDiskSpace: handle.func('void microcluster_reserve_disk_space(void *, uint64_t)'),
  };
}
