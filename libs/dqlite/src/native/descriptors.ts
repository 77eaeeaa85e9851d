/** Helpers for inherited file descriptors, such as the listening sockets of a service manager. */
import { LINUX, libc } from './libc.js';
import { formatSocketAddress } from './socket-address.js';

/** Large enough for every address family that is supported here. */
const ADDRESS_BYTES = 128;

/**
 * The address of a listening stream socket: `ip:port` with IPv6 in brackets, a path, or `@name`.
 *
 * @returns undefined if the descriptor is not a listening socket
 */
export function inspectListener(fd: number): string | undefined {
  if (!isListening(fd)) return undefined;
  const address = Buffer.alloc(ADDRESS_BYTES);
  const length = new Uint32Array([address.length]);
  if (libc().getsockname(fd, address, length) !== 0) return undefined;
  return formatSocketAddress(address, length[0] ?? 0);
}

export function isListening(fd: number): boolean {
  const value = new Int32Array(1);
  const size = new Uint32Array([4]);
  const status = libc().getsockopt(fd, LINUX.SOL_SOCKET, LINUX.SO_ACCEPTCONN, value, size);
  return status === 0 && value[0] === 1;
}

/** Sets close-on-exec, so that child processes do not inherit the descriptor. */
export function setCloseOnExec(fd: number): void {
  libc().fcntl(fd, LINUX.F_SETFD, LINUX.FD_CLOEXEC);
}

/**
 * Duplicates a descriptor, with close-on-exec set.
 *
 * @throws Error if the process is out of descriptors
 */
export function duplicateDescriptor(fd: number): number {
  const copy = libc().fcntl(fd, LINUX.F_DUPFD_CLOEXEC, 0);
  if (copy < 0) throw new Error(`Descriptor ${fd} cannot be duplicated (error ${libc().errno()})`);
  return copy;
}
