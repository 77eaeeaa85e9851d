/** Redirects plain HTTP on the management server's TLS port, which browsers use for an address that has a port. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIPv6 } from 'node:net';
import { discardBody } from '../../protocol/raw-response.js';
import { withoutMapping } from '../../protocol/trusted-proxies.js';
import { requestTarget } from '../listeners/request-target.js';

/**
 * The client chooses the Host header, so it is used only if it has one of the server's names. Otherwise, the redirect
 * leads to the IP and port that have accepted the connection.
 *
 * @param names the server's names, in lowercase
 */
export function redirectToTls(
  request: IncomingMessage,
  response: ServerResponse,
  names: readonly string[],
): void {
  const { localAddress = '', localPort } = request.socket;
  const ip = withoutMapping(localAddress).replace(/%.*/, '');
  const typed = /^([\w.-]+)(?::(\d{1,5}))?$/.exec(request.headers.host?.toLowerCase() ?? '');
  const [, name, port = localPort] = typed ?? [];
  const local = `${isIPv6(ip) ? `[${ip}]` : ip}:${localPort}`;
  const host = name !== undefined && names.includes(name) ? `${name}:${port}` : local;
  const { path, query } = requestTarget(request);
  const url = `https://${host}${path.startsWith('/') ? path : '/'}${query && `?${query}`}`;
  response.writeHead(307, { Location: url, Connection: 'close', 'Content-Type': 'text/plain' });
  response.end(`This port requires HTTPS. Open https://${host}/\n`);
  discardBody(request);
}
