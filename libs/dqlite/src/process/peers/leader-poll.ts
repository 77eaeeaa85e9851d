/**
 * The leader poll: one database process asks another which leader it is in contact with. The engine cannot be asked
 * instead, because it keeps reporting a silent leader for a whole election timeout.
 *
 * The ALPN name is the request. The response is a node ID, or 0 (protocol.md, "Database tunnel").
 */
import { addAbortSignal, type Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { WORD } from '../../wire/constants.js';

export const LEADER_QUESTION_ALPN = 'x-microcluster-leader';

/** Writes the response and closes the connection. On failure, closes it without a response. */
export async function answerLeaderQuestion(
  stream: Duplex,
  heardLeader: () => Promise<bigint>,
): Promise<void> {
  stream.resume();
  try {
    const answer = Buffer.alloc(WORD);
    answer.writeBigUInt64LE(await heardLeader());
    stream.end(answer, () => stream.destroy());
  } catch {
    stream.destroy();
  }
}

/** Reads the response and closes the connection. @throws Error if `signal` aborts first or there is no response */
export async function readLeaderAnswer(stream: Duplex, signal: AbortSignal): Promise<bigint> {
  const answer = await buffer(addAbortSignal(signal, stream));
  return answer.readBigUInt64LE(0);
}
