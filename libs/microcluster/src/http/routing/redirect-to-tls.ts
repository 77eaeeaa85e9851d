/** Redirects plain HTTP on the management server's TLS port, which browsers use for an address that has a port. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIPv4, isIPv6 } from 'node:net';
import { discardBody } from '../../protocol/raw-response.js';
import { withoutMapping } from '../../protocol/trusted-proxies.js';
import { requestTarget } from '../listeners/request-target.js';

/**
 * The client chooses the Host header, so it is used only if it has one of the server's names or its IP. For another
 * name, the redirect leads to the IP and port that have accepted the connection. A client that has typed another IP is
 * behind NAT and cannot reach those, so it gets only advice.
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
  const isOwn = name !== undefined && (name === ip || names.includes(name));
  const host = isOwn ? `${name}:${port}` : local;
  const { path, query } = requestTarget(request);
  const url = `https://${host}${path.startsWith('/') ? path : '/'}${query && `?${query}`}`;
  const headers = { Connection: 'close', 'Content-Type': 'text/plain' };
  if (!isOwn && isIPv4(name ?? '')) response.writeHead(400, headers);
  else response.writeHead(307, { ...headers, Location: url });
  response.end('This port requires HTTPS. Type https:// before the address.\n');
  discardBody(request);
}
