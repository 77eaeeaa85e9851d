/** Passes a tunnel that the Core API has accepted to the engine (protocol.md, "Database tunnel"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { Duplex } from 'node:stream';
import { splice } from '@microcluster/dqlite/internal';
import type { DatabaseRuntime } from './database-runtime.js';

/** Timeout for connecting to the local engine. */
const DIAL_TIMEOUT_MS = 10_000;

/** A tunnel whose upgrade request was accepted. */
export interface GrantedTunnel {
  readonly socket: Duplex;
  /** Bytes that were read together with the request headers. */
  readonly head: Buffer;
  /** The client's certificate as PEM. `undefined` on the control socket, which needs none. */
  readonly peerCertificate: string | undefined;
}

/** Connects the tunnel to the engine. The tunnel closes when the engine closes or the peer is no longer trusted. */
export async function acceptTunnel(
  database: DatabaseRuntime,
  tunnel: GrantedTunnel,
): Promise<void> {
  const { socket, head, peerCertificate } = tunnel;
  if (head.length > 0) {
    socket.unshift(head);
  }
  if (peerCertificate !== undefined) {
    database.acceptStream(socket, peerCertificate);
    return;
  }
  try {
    splice(socket, await database.dialLocal(timeLimit(DIAL_TIMEOUT_MS)));
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
