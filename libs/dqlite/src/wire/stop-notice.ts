/**
 * The last message of a node that stops (dqlite-protocol.md, "Connections"). It says that no request without a response
 * has run, or will run. Other clients take it for the response "not leader" to their next request.
 */
import { padded } from './body-reader.js';
import { HEADER_BYTES, RESPONSE_TYPE, WORD } from './constants.js';
import type { Response } from './messages.js';

const NOT_LEADER = 10_250;
const MESSAGE = 'the node is stopping';

export function encodeStopNotice(): Buffer {
  const bodyBytes = WORD + padded(MESSAGE.length + 1);
  const frame = Buffer.alloc(HEADER_BYTES + bodyBytes);
  frame.writeUInt32LE(bodyBytes / WORD);
  frame.writeUInt8(RESPONSE_TYPE.failure, 4);
  frame.writeUInt32LE(NOT_LEADER, HEADER_BYTES);
  frame.write(MESSAGE, HEADER_BYTES + WORD);
  return frame;
}

export function isStopNotice(failure: Extract<Response, { type: 'failure' }>): boolean {
  return failure.code === NOT_LEADER && failure.message === MESSAGE;
}
