/** One request to a member whose cluster certificate the caller may not know. */
import type { TLSSocket } from 'node:tls';
import { Address } from '../protocol/address.js';
import { minimumTlsVersion, tlsConnector, type MemberTarget } from './endpoint.js';
import { HttpConnection } from './http-connection.js';
import { readEnvelope } from './read-envelope.js';

const MAX_REPLY_BYTES = 65_536;

/**
 * Sends a GET request without verifying the server, and returns the response's metadata.
 *
 * @param onConnect called with the connection before the request is sent
 */
export async function getUnverified(
  { identity, ...target }: Omit<MemberTarget, 'trusted'>,
  path: string,
  signal: AbortSignal,
  onConnect?: (socket: TLSSocket) => void,
): Promise<unknown> {
  const host = Address.parse(target.address).toHostHeader();
  const options = {
    minVersion: minimumTlsVersion(),
    rejectUnauthorized: false,
    ...(identity !== undefined && { cert: identity.certificate, key: identity.privateKey }),
  };
  const connect = tlsConnector(target, options, onConnect);
  const connection = await HttpConnection.to(
    { label: host, host, origin: `https://${host}`, connect: () => connect(signal) },
    { maxReplyBytes: MAX_REPLY_BYTES, staysOpen: false },
  );
  try {
    const reply = await connection.request({ method: 'GET', path, headers: { host }, signal });
    const response = { status: reply.statusCode, statusText: '', text: await reply.body.text() };
    return readEnvelope(response, path);
  } finally {
    connection.destroy();
  }
}
