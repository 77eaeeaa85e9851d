/** The HTTP upgrade through which a member reaches another member's database node (protocol.md, "Database tunnel"). */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { UPGRADE_ACCEPTED } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { RequestContext } from '../access/request-context.js';
import type { RequestTarget } from './request-target.js';

/** The path of both the tunnel and the schema notification. */
export const TUNNEL_PATH = '/core/internal/database';

/** An accepted tunnel. From this point on, the socket carries the dqlite wire protocol. */
export interface Tunnel {
  readonly socket: Duplex;
  /** Bytes that have already been read from the socket. Usually empty. */
  readonly head: Buffer;
  readonly context: RequestContext;
  /** The PEM certificate that the peer presented, or `undefined` on the control socket. */
  readonly peerCertificate: string | undefined;
}

/** Takes ownership of the socket of an accepted tunnel. */
export type OnTunnel = (tunnel: Tunnel) => void;

/** Whether the request is a tunnel upgrade, with or without `Connection: Upgrade`. */
export function isTunnelRequest(request: IncomingMessage, target: RequestTarget): boolean {
  return (
    request.method === 'POST' && target.path === TUNNEL_PATH && request.headers.upgrade === 'dqlite'
  );
}

/**
 * Checks that the version header is an integer. Its value is ignored.
 *
 * @throws MicroclusterError `INVALID_DQLITE_VERSION` (400)
 */
export function checkDqliteVersion(headers: IncomingHttpHeaders): void {
  const sent = headers['x-dqlite-version'];
  const version = Array.isArray(sent) ? sent.join(', ') : (sent ?? '0');
  if (!/^[+-]?\d{1,18}$/.test(version)) {
    throw new MicroclusterError('INVALID_DQLITE_VERSION', {
      reason: `"${version}" is not an integer`,
    });
  }
}

/**
 * Checks the headers of a tunnel request, in the order that the protocol specifies.
 *
 * @throws MicroclusterError with status 400
 */
export function checkTunnelHeaders(headers: IncomingHttpHeaders): void {
  checkDqliteVersion(headers);
  if (headers.upgrade !== 'dqlite') throw new MicroclusterError('INVALID_UPGRADE_HEADER', {});
}

/** Sends the 101 response if the listener uses TLS, and passes the socket to `onTunnel`. */
export function grantTunnel(tunnel: Tunnel, isTls: boolean, onTunnel: OnTunnel): void {
  if (isTls) tunnel.socket.write(UPGRADE_ACCEPTED);
  onTunnel(tunnel);
}
