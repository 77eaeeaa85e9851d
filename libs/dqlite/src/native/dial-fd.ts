/** Creates the file descriptors that libdqlite expects from its connect callback (dqlite-protocol.md, rule 15). */
import { DqliteError } from '../errors/index.js';
import { LINUX, libc } from './libc.js';
import { abstractSocketAddress, ipv4SocketAddress, parseHostAndPort } from './socket-address.js';
import { tuneTcp } from './tcp-options.js';

/** How long libdqlite's first, blocking write may wait for the connection. */
const CONNECT_SECONDS = 5n;

function systemError(what: string): Error {
  return new Error(`${what} failed with error number ${libc().errno()}`);
}

/**
 * Starts connecting a TCP socket to `address`, and returns without waiting. libdqlite's first write, on a separate
 * thread, waits for the connection for up to 5 s.
 *
 * @returns undefined if `address` is not an IPv4 literal with a port
 */
export function connectingTcpSocket(address: string): number | undefined {
  const parsed = parseHostAndPort(address);
  const target = parsed === undefined ? undefined : ipv4SocketAddress(parsed);
  if (target === undefined) return undefined;
  const c = libc();
  const fd = c.socket(LINUX.AF_INET, LINUX.SOCK_STREAM | LINUX.SOCK_CLOEXEC, 0);
  if (fd < 0) throw systemError('socket');
  tuneTcp(fd);
  const sendTimeout = Buffer.alloc(16);
  sendTimeout.writeBigInt64LE(CONNECT_SECONDS, 0);
  c.setsockopt(fd, LINUX.SOL_SOCKET, LINUX.SO_SNDTIMEO, sendTimeout, sendTimeout.length);
  const flags = c.fcntl(fd, LINUX.F_GETFL, 0);
  c.fcntl(fd, LINUX.F_SETFL, flags | LINUX.O_NONBLOCK);
  if (c.connect(fd, target, target.length) !== 0 && c.errno() !== LINUX.EINPROGRESS) {
    const error = systemError(`connect to ${address}`);
    c.close(fd);
    throw error;
  }
  c.fcntl(fd, LINUX.F_SETFL, flags);
  return fd;
}

/** Two connected unix sockets: one for libdqlite, one for us. */
export function connectedPair(): readonly [theirs: number, ours: number] {
  const pair = new Int32Array(2);
  const type = LINUX.SOCK_STREAM | LINUX.SOCK_CLOEXEC;
  if (libc().socketpair(LINUX.AF_UNIX, type, 0, pair) !== 0) throw systemError('socketpair');
  const [theirs, ours] = pair;
  if (theirs === undefined || ours === undefined)
    throw new Error('socketpair returned no descriptors');
  return [theirs, ours];
}

/**
 * Connects to the abstract socket of a node in this process. libdqlite checks the identity of the connecting process,
 * so only this process can connect. It may then pass the descriptor on.
 *
 * @param bindAddress the node's bind address, `@name`
 * @param named binds our end to a name, so that `node-sockets.ts` can distinguish this connection from others
 */
export function connectAbstract(bindAddress: string, named: boolean): number {
  const c = libc();
  // Do not block. A connect would stop this process's event loop once a busy node's accept queue is full.
  const type = LINUX.SOCK_STREAM | LINUX.SOCK_CLOEXEC | LINUX.SOCK_NONBLOCK;
  const fd = c.socket(LINUX.AF_UNIX, type, 0);
  if (fd < 0) throw systemError('socket');
  if (named) {
    const family = Buffer.alloc(2);
    family.writeUInt16LE(LINUX.AF_UNIX, 0);
    // Binding with only the address family makes the kernel choose a free name.
    c.bind(fd, family, family.length);
  }
  const target = abstractSocketAddress(bindAddress.slice(1));
  if (c.connect(fd, target, target.length) !== 0) {
    const reason = `the engine rejected the connection (error number ${c.errno()})`;
    c.close(fd);
    throw new DqliteError('CONNECTION_LOST', { address: bindAddress, reason });
  }
  return fd;
}
