/**
 * The leader poll: one database process asks another which leader it is in contact with. The node cannot be asked
 * instead, because it keeps reporting a silent leader for a whole election timeout.
 *
 * The ALPN name is the request. The response is a node ID, or 0 (protocol.md, "Database tunnel").
 */
import { addAbortSignal, type Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { WORD } from '../../wire/constants.js';

export const LEADER_POLL_ALPN = 'x-microcluster-leader';

/** Writes the response and closes the connection. On failure, closes it without a response. */
export async function respondToLeaderPoll(
  stream: Duplex,
  activeLeader: () => Promise<bigint>,
): Promise<void> {
  stream.resume();
  try {
    const response = Buffer.alloc(WORD);
    response.writeBigUInt64LE(await activeLeader());
    stream.end(response, () => stream.destroy());
  } catch {
    stream.destroy();
  }
}

/** Reads the response and closes the connection. @throws Error if `signal` aborts first or there is no response */
export async function readLeaderPollResponse(
  stream: TLSSocket,
  signal: AbortSignal,
): Promise<bigint> {
  if (stream.alpnProtocol !== LEADER_POLL_ALPN) {
    stream.destroy();
    throw new Error(`the peer does not speak ${LEADER_POLL_ALPN}`);
  }
  const response = await buffer(addAbortSignal(signal, stream));
  return response.readBigUInt64LE(0);
}
