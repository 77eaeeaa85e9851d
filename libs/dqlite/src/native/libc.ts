/**
 * The handful of C library calls that Node lacks: raw sockets, their options, file locks and file systems.
 *
 * On macOS, call only `flock` and `statvfs`. The other calls take Linux's constants, and `fcntl` and `ioctl` are
 * variadic, so Apple's arm64 would look for their last argument on the stack.
 */
import { koffi } from './koffi.js';

/** Constants of the Linux ABI, equal on every architecture that Node supports there. */
export const LINUX = {
  AF_UNIX: 1,
  AF_INET: 2,
  AF_INET6: 10,
  SOCK_STREAM: 1,
  SOCK_DGRAM: 2,
  SOCK_NONBLOCK: 0o4000,
  SOCK_CLOEXEC: 0o2000000,
  SOL_SOCKET: 1,
  SO_KEEPALIVE: 9,
  SO_SNDTIMEO: 21,
  SO_ATTACH_FILTER: 26,
  SO_ACCEPTCONN: 30,
  IPPROTO_TCP: 6,
  TCP_NODELAY: 1,
  TCP_KEEPIDLE: 4,
  TCP_KEEPINTVL: 5,
  TCP_KEEPCNT: 6,
  TCP_INFO: 11,
  F_SETFD: 2,
  F_GETFL: 3,
  F_SETFL: 4,
  F_DUPFD_CLOEXEC: 1030,
  FD_CLOEXEC: 1,
  O_NONBLOCK: 0o4000,
  SHUT_RDWR: 2,
  POSIX_FADV_DONTNEED: 4,
  EINVAL: 22,
  EINPROGRESS: 115,
} as const;

interface LibC {
  readonly socket: (domain: number, type: number, protocol: number) => number;
  readonly connect: (fd: number, address: Uint8Array, length: number) => number;
  readonly bind: (fd: number, address: Uint8Array, length: number) => number;
  readonly socketpair: (domain: number, type: number, protocol: number, fds: Int32Array) => number;
  readonly close: (fd: number) => number;
  readonly shutdown: (fd: number, how: number) => number;
  readonly setsockopt: (
    fd: number,
    level: number,
    option: number,
    value: Uint8Array,
    length: number,
  ) => number;
  readonly getsockopt: (
    fd: number,
    level: number,
    option: number,
    value: Int32Array,
    length: Uint32Array,
  ) => number;
  readonly getsockname: (fd: number, address: Uint8Array, length: Uint32Array) => number;
  readonly getpeername: (fd: number, address: Uint8Array, length: Uint32Array) => number;
  readonly fcntl: (fd: number, command: number, argument: number) => number;
  readonly flock: (fd: number, operation: number) => number;
  readonly fadvise: (fd: number, offset: number, length: number, advice: number) => number;
  readonly ioctl: (fd: number, request: number, argument: Uint32Array) => number;
  /** It runs on the thread pool, because a file system may not respond. */
  readonly statvfs: { async(path: string, fields: BigUint64Array, done: () => void): void };
  /** The error number of the last call on this thread. */
  readonly errno: () => number;
}

let bound: LibC | undefined;

/** The C library of this process, bound on first use. */
export function libc(): LibC {
  bound ??= bind();
  return bound;
}

function bind(): LibC {
  const ffi = koffi();
  // The process's global scope contains the C library, regardless of its file name.
  const scope = ffi.load(null);
  let fadvise: LibC['fadvise'] | undefined;
  return {
    socket: scope.func('socket', 'int', ['int', 'int', 'int']),
    connect: scope.func('connect', 'int', ['int', 'void *', 'uint32_t']),
    bind: scope.func('bind', 'int', ['int', 'void *', 'uint32_t']),
    socketpair: scope.func('socketpair', 'int', ['int', 'int', 'int', 'void *']),
    close: scope.func('close', 'int', ['int']),
    shutdown: scope.func('shutdown', 'int', ['int', 'int']),
    setsockopt: scope.func('setsockopt', 'int', ['int', 'int', 'int', 'void *', 'uint32_t']),
    getsockopt: scope.func('getsockopt', 'int', ['int', 'int', 'int', 'void *', 'void *']),
    getsockname: scope.func('getsockname', 'int', ['int', 'void *', 'void *']),
    getpeername: scope.func('getpeername', 'int', ['int', 'void *', 'void *']),
    fcntl: scope.func('fcntl', 'int', ['int', 'int', 'int']),
    flock: scope.func('flock', 'int', ['int', 'int']),
    // Bind it on demand, because macOS lacks it.
    fadvise: (...args) =>
      (fadvise ??= scope.func('posix_fadvise', 'int', ['int', 'long', 'long', 'int']))(...args),
    ioctl: scope.func('ioctl', 'int', ['int', 'unsigned long', 'void *']),
    statvfs: scope.func('statvfs', 'int', ['str', 'void *']),
    errno: () => ffi.errno(),
  };
}
