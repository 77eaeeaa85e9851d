/** Detects lost peers on the database connections of the application's process, without touching its other sockets. */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { descriptorOf } from '../../compat/node/sockets.js';
import { endLostPeers } from '../../native/lost-peers.js';

/** Closes `stream` if its peer stops acknowledging data. Ignores a stream that is not a socket. */
export function watchLostPeer<T extends Duplex>(stream: T): T {
  const fd = stream instanceof Socket && !stream.destroyed ? descriptorOf(stream) : undefined;
  if (fd === undefined) return stream;
  const stop = endLostPeers(() => (stream.destroyed ? [] : [fd]));
  return stream.once('close', stop);
}
