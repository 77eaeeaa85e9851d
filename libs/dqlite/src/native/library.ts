/** Finds libdqlite (or its fork libcowsql) and binds the functions that a node needs (dqlite-protocol.md, rule 2). */
import type { LibraryHandle, TypeObject } from 'koffi';
import { DqliteError } from '../errors/index.js';
import { koffi, loadFirst } from './koffi.js';
import { profileOf, type LibraryProfile } from './library-profile.js';
import { pinnedEngineFiles } from './pinned-engine.js';

/** The address of a native node; 0 is NULL. */
export type NodePointer = bigint;

/** A native function that may block, and therefore runs on a koffi worker thread. */
interface BlockingFunction {
  async(node: NodePointer, callback: (error: unknown, result: number) => void): void;
}

/** The functions of the C API, bound under the prefix of the library that was found. */
export interface LoadedLibrary {
  /** The name or path that it was loaded from. */
  readonly file: string;
  /** The result of `dqlite_version_number()`. Debian's 1.11.1 returns 11000. */
  readonly versionNumber: number;
  readonly profile: LibraryProfile;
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
   * Does not block. Only the pinned engine has it.
   */
  readonly waitingIndex?: (node: NodePointer) => number | bigint;
  /** Makes this process write a backtrace to stderr when it gets a fatal signal. Only the pinned engine has it. */
  readonly reportCrashes?: () => void;
  /** Makes the snapshot interval follow the size of the data, multiplied by `scale`. Only the pinned engine has it. */
  readonly scaleSnapshots?: (node: NodePointer, scale: number) => void;
  /** Sets the free disk space, in bytes, that entries and snapshots must leave. Only the pinned engine has it. */
  readonly reserveDiskSpace?: (node: NodePointer, bytes: number) => void;
}

const SYSTEM_LIBRARIES = ['libdqlite.so.0', 'libcowsql.so.0'];
/** Exported only by the pinned engine. */
const PINNED_SYMBOL = 'microcluster_engine_revision';
/** Exported only if the patches were applied to a later release than the pinned one. */
const UNTESTED_SYMBOL = 'microcluster_engine_is_untested';
/** Older builds of the pinned engine lack these. */
const WAITING_INDEX_SYMBOL = 'microcluster_waiting_index';
const REPORT_CRASHES_SYMBOL = 'microcluster_report_crashes';
const SCALE_SNAPSHOTS_SYMBOL = 'microcluster_scale_snapshots';
const RESERVE_DISK_SPACE_SYMBOL = 'microcluster_reserve_disk_space';
const SET_MEMORY_SYMBOL = 'microcluster_set_memory';

const found = new Map<string, LoadedLibrary>();

/**
 * Loads the libdqlite build named by `MICROCLUSTER_LIBDQLITE`. If that is not set, it tries the pinned engine, the
 * system's `libdqlite.so.0` and the system's `libcowsql.so.0`, in that order. The result is cached for the life of the
 * process.
 *
 * @param environment supplies `MICROCLUSTER_LIBDQLITE`, which is a path or a name that the dynamic loader can resolve
 * @throws DqliteError `LIBRARY_MISSING` if no library can be loaded; `LIBRARY_SYMBOL_MISSING` if the library lacks a
 * function
 */
export function findLibrary(environment: NodeJS.ProcessEnv = process.env): LoadedLibrary {
  const named = environment['MICROCLUSTER_LIBDQLITE'] ?? '';
  let library = found.get(named);
  if (library === undefined) {
    library =
      named === ''
        ? load(pinnedEngineFiles('libdqlite.so.0'), SYSTEM_LIBRARIES)
        : load([], [named]);
    found.set(named, library);
  }
  return library;
}

/** Calls `bindAll` if the library of {@link findLibrary}, or one of its dependencies, exports `symbol`. */
export function bindIfPresent<T>(
  symbol: string,
  bindAll: (handle: LibraryHandle) => T,
): T | undefined {
  const handle = koffi().load(findLibrary().file, { deep: true });
  return hasSymbol(handle, symbol) ? bindAll(handle) : undefined;
}

function load(pinned: readonly string[], others: readonly string[]): LoadedLibrary {
  const files = [...pinned, ...others];
  const { handle, file, cause } = loadFirst(files, (cause) => {
    const tried = `${files.join(', ')}; the first failed with: ${loaderError(cause)}`;
    return new DqliteError('LIBRARY_MISSING', { tried }, { cause });
  });
  const library = bind(handle, file, hasSymbol(handle, 'cowsql_node_create') ? 'cowsql' : 'dqlite');
  if (pinned.length === 0 || pinned.includes(file)) return library;
  return { ...library, profile: { ...library.profile, pinnedEngineError: loaderError(cause) } };
}

/** The message of `dlopen()`, without koffi's prefix. */
function loaderError(cause: Error | undefined): string {
  return cause?.message.replace(/^Failed to load shared library: /, '') ?? '';
}

function hasSymbol(handle: LibraryHandle, symbol: string): boolean {
  try {
    handle.func(symbol, 'int', []);
    return true;
  } catch {
    return false;
  }
}

function bind(handle: LibraryHandle, file: string, prefix: 'dqlite' | 'cowsql'): LoadedLibrary {
  const ffi = koffi();
  const bindFunction = (suffix: string, result: string, parameters: (string | TypeObject)[]) => {
    const symbol = `${prefix}_${suffix}`;
    try {
      return handle.func(symbol, result, parameters);
    } catch (cause) {
      throw new DqliteError('LIBRARY_SYMBOL_MISSING', { library: file, symbol }, { cause });
    }
  };
  const callback = ffi.pointer(ffi.proto('int', ['void *', 'const char *', 'void *']));
  const versionNumber: number = bindFunction('version_number', 'int', [])();
  const isPinned = hasSymbol(handle, PINNED_SYMBOL);
  const isUntested = hasSymbol(handle, UNTESTED_SYMBOL);
  const managesSpace = hasSymbol(handle, RESERVE_DISK_SPACE_SYMBOL);
  const managesMemory = hasSymbol(handle, SET_MEMORY_SYMBOL);
  const name = `lib${prefix}` as const;
  return {
    file,
    versionNumber,
    profile: profileOf({
      name,
      file,
      isPinned,
      isUntested,
      managesSpace,
      managesMemory,
      versionNumber,
    }),
    connectCallback: callback,
    create: bindFunction('node_create', 'int', ['uint64_t', 'str', 'str', 'void *']),
    destroy: bindFunction('node_destroy', 'void', ['void *']),
    setBindAddress: bindFunction('node_set_bind_address', 'int', ['void *', 'str']),
    getBindAddress: bindFunction('node_get_bind_address', 'str', ['void *']),
    setConnectFunction: bindFunction('node_set_connect_func', 'int', [
      'void *',
      callback,
      'void *',
    ]),
    setNetworkLatencyMs: bindFunction('node_set_network_latency_ms', 'int', ['void *', 'uint32_t']),
    setFailureDomain: bindFunction('node_set_failure_domain', 'int', ['void *', 'uint64_t']),
    setSnapshotParameters: bindFunction('node_set_snapshot_params', 'int', [
      'void *',
      'uint32_t',
      'uint32_t',
    ]),
    start: bindFunction('node_start', 'int', ['void *']),
    stop: bindFunction('node_stop', 'int', ['void *']),
    recover: bindFunction('node_recover_ext', 'int', ['void *', 'void *', 'int']),
    errorMessage: bindFunction('node_errmsg', 'str', ['void *']),
    ...(hasSymbol(handle, WAITING_INDEX_SYMBOL) && {
      waitingIndex: handle.func(WAITING_INDEX_SYMBOL, 'uint64_t', ['void *']),
    }),
    ...(hasSymbol(handle, REPORT_CRASHES_SYMBOL) && {
      reportCrashes: handle.func(REPORT_CRASHES_SYMBOL, 'void', []),
    }),
    ...(managesSpace && {
      scaleSnapshots: handle.func(SCALE_SNAPSHOTS_SYMBOL, 'void', ['void *', 'double']),
      reserveDiskSpace: handle.func(RESERVE_DISK_SPACE_SYMBOL, 'void', ['void *', 'uint64_t']),
    }),
  };
}
