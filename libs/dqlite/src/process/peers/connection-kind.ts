/** Distinguishes Raft peers from SQL clients by the first bytes of a connection (dqlite-protocol.md, "Connections"). */
import type { Duplex } from 'node:stream';
import { HEADER_BYTES, WORD } from '../../wire/constants.js';

export type ConnectionKind = 'unknown' | 'raft' | 'client';

/** The first request of a connection that carries Raft. Its body is the id and the address of the sender. */
export const CONNECT_REQUEST = 11;

/** A connection begins with the protocol version and the header of its first request. */
const BODY_OFFSET = WORD + HEADER_BYTES;
const TYPE_OFFSET = WORD + 4;
const ADDRESS_OFFSET = BODY_OFFSET + WORD;
/** Long enough for any host name and port. */
const MAX_PREAMBLE_BYTES = ADDRESS_OFFSET + 512;

/**
 * Inspects the data that `stream` receives until its kind is known. Consumes nothing.
 *
 * @param decide - receives the kind and, for Raft, the peer's address and all bytes that have arrived
 */
export function watchKind(
  stream: Duplex,
  decide: (kind: ConnectionKind, raft?: { peer: string; received: Buffer }) => void,
): void {
  let seen = Buffer.alloc(0);
  const inspect = (chunk: Buffer) => {
    const earlier = seen;
    seen = Buffer.concat([seen, chunk.subarray(0, MAX_PREAMBLE_BYTES - seen.length)]);
    if (seen.length < ADDRESS_OFFSET) return;
    const isRaft = seen[TYPE_OFFSET] === CONNECT_REQUEST;
    const end = seen.indexOf(0, ADDRESS_OFFSET);
    if (isRaft && end < 0 && seen.length < MAX_PREAMBLE_BYTES) return;
    stream.off('data', inspect);
    if (isRaft) {
      const peer = seen.toString('utf8', ADDRESS_OFFSET, end);
      decide('raft', { peer, received: Buffer.concat([earlier, chunk]) });
    } else {
      decide('client');
    }
  };
  stream.on('data', inspect);
}
