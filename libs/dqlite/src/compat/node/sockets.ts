/** The private Node.js APIs that passing sockets between processes needs, and a check that they still exist. */
import { Socket } from 'node:net';
import { DqliteError } from '../../errors/index.js';
import { connectedPair } from '../../native/dial-fd.js';

/** The libuv stream in `socket._handle`. */
export interface SocketHandle {
  readStop(): void;
  /** Idempotent. */
  close(): void;
}

/** An undocumented option of the `Socket` constructor: do not read until the stream is consumed. */
const MANUAL_START = { manualStart: true };

/** Wraps a connected descriptor and takes ownership of it. The socket reads nothing until it is consumed. */
export function socketFromDescriptor(fd: number): Socket {
  return new Socket({ fd, readable: true, writable: true, allowHalfOpen: true, ...MANUAL_START });
}

/**
 * Prepares an accepted socket to be sent to another process.
 *
 * @returns its handle, which the caller must close if the receiver dies; `undefined` if the socket is already closed
 */
export function detachSocket(socket: Socket): SocketHandle | undefined {
  // Detach the socket, or the server's close() would wait until the other process has closed it.
  Object.assign(socket, { server: null });
  const handle = handleOf(socket);
  // Stop reading, because a paused socket keeps filling its buffer. Node discards what it reads between sending the
  // socket and the receiver's acknowledgment, which would lose the peer's next TLS message and hang the handshake.
  handle?.readStop();
  return handle;
}

/** The descriptor of an open socket. For a TLS socket, it is that of the TCP connection. */
export function descriptorOf(socket: Socket): number | undefined {
  const fd: unknown = Reflect.get(handleOf(socket) ?? {}, 'fd');
  return typeof fd === 'number' && fd >= 0 ? fd : undefined;
}

/**
 * Checks the private APIs of this file on a temporary socket pair.
 *
 * @param open wraps a descriptor; tests replace it to imitate another version of Node.js
 * @throws DqliteError `INCOMPATIBLE_DEPENDENCY` if one of the APIs has changed
 */
export function checkSocketApi(open: (fd: number) => Socket = socketFromDescriptor): void {
  const sockets = connectedPair().map((fd) => open(fd));
  const [api] = sockets.flatMap((socket) => findChangedApi(socket) ?? []);
  for (const socket of sockets) socket.destroy();
  if (api === undefined) return;
  throw new DqliteError('INCOMPATIBLE_DEPENDENCY', {
    dependency: 'Node.js',
    version: process.versions.node,
    api,
  });
}

function findChangedApi(socket: Socket): string | undefined {
  const handle = handleOf(socket);
  if (handle === undefined) return 'socket._handle';
  if (descriptorOf(socket) === undefined) return 'socket._handle.fd';
  if (!('server' in socket)) return 'socket.server';
  if (Reflect.get(handle, 'reading') === true) return 'the manualStart option of net.Socket';
  return undefined;
}

function handleOf(socket: Socket): SocketHandle | undefined {
  const handle: unknown = Reflect.get(socket, '_handle');
  return isHandle(handle) ? handle : undefined;
}

function isHandle(value: unknown): value is SocketHandle {
  return (
    typeof value === 'object' &&
    value !== null &&
    typeof Reflect.get(value, 'readStop') === 'function' &&
    typeof Reflect.get(value, 'close') === 'function'
  );
}
