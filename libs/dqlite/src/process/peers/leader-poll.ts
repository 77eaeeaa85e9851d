/**
 * What the database process of a member asks that of another: whom do you hear leading? An engine would name a leader that has
 * been silent for as long as an election timeout.
 *
 * The question is the ALPN name, the answer the number of a node, or 0 (protocol.md, "Database tunnel").
 */
import { addAbortSignal, type Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { WORD } from '../../wire/constants.js';

export const LEADER_QUESTION_ALPN = 'x-microcluster-leader';

/** Writes the answer, and ends the connection; without one it only does that. */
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

/** Reads the answer, and ends the connection. @throws Error when none comes before `signal` fires */
export async function readLeaderAnswer(stream: Duplex, signal: AbortSignal): Promise<bigint> {
  const answer = await buffer(addAbortSignal(signal, stream));
  return answer.readBigUInt64LE(0);
}
