/** Connections from this process to the engine of a node that listens on an abstract socket. */
import { Socket } from 'node:net';
import { connectAbstract } from '../../native/dial-fd.js';

/** Opens a socket to the engine for a proxied connection. It is named, which distinguishes it from local clients. */
export function openEngineForPeer(bindAddress: string): Socket {
  return socketFromDescriptor(connectAbstract(bindAddress, true));
}

/** Opens a socket to the engine for a local client. It can be passed to another process. */
export function openEngineForClient(bindAddress: string): Socket {
  return socketFromDescriptor(connectAbstract(bindAddress, false));
}

/** A stream over a connected descriptor, which it then owns; reads nothing before somebody listens. */
export function socketFromDescriptor(fd: number): Socket {
  return new Socket({ fd, readable: true, writable: true, allowHalfOpen: true, ...PASSIVE });
}

/** Understood by Node, though not in its documentation for this constructor: do not read ahead. */
const PASSIVE = { manualStart: true };
