/** Connections from this process to a node that listens on an abstract socket. */
import type { Socket } from 'node:net';
import { socketFromDescriptor } from '../../compat/node/sockets.js';
import { connectAbstract } from '../../native/dial-fd.js';

/** Opens a socket to the node for a proxied connection. It is named, which distinguishes it from local clients. */
export function connectAsPeer(bindAddress: string): Socket {
  return socketFromDescriptor(connectAbstract(bindAddress, true));
}

/** Opens a socket to the node for a local client. It can be passed to another process. */
export function connectAsClient(bindAddress: string): Socket {
  return socketFromDescriptor(connectAbstract(bindAddress, false));
}
