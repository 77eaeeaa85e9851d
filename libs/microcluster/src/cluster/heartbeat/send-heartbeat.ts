/** Sends a round's heartbeat to a member. */
import { stringifyJson } from '../../protocol/json.js';
import { encodeValue } from '../../protocol/parse-body.js';
import { heartbeatInfoSchema, type HeartbeatInfo } from '../../protocol/schemas.js';
import type { Peers } from '../peers/peers.js';

const HEADERS = { 'content-type': 'application/json' };

/**
 * Caches the encoded body for a round. Encoding 50 members blocks the leader's event loop for milliseconds, so it is
 * not repeated for each recipient.
 */
const written = new WeakMap<HeartbeatInfo, Uint8Array>();

/**
 * Sends a heartbeat over the keep-alive connection to a member.
 *
 * @param info must not be modified afterwards, because its encoding is cached by object identity
 * @throws MicroclusterClientError unless the member accepts it
 */
export async function sendHeartbeat(
  peers: Pick<Peers, 'with'>,
  address: string,
  info: Readonly<HeartbeatInfo>,
  signal: AbortSignal,
): Promise<void> {
  const body = bodyOf(info);
  await peers.with(address, (client) =>
    client.request('POST', '/core/internal/heartbeat', { body, headers: HEADERS, signal }),
  );
}

function bodyOf(info: HeartbeatInfo): Uint8Array {
  let body = written.get(info);
  if (body === undefined) {
    body = Buffer.from(stringifyJson(encodeValue(heartbeatInfoSchema, info)), 'utf8');
    written.set(info, body);
  }
  return body;
}
