/** Splits a byte stream into frames and decodes them, with bounded buffering. */
import { HEADER_BYTES, POSITION_BYTES, POSITION_FLAG, WORD } from './constants.js';
import { decodeResponse } from './decode-response.js';
import { MalformedMessage } from './malformed.js';
import type { Position, Response } from './messages.js';
import { RowsDecoder } from './rows-decoder.js';

/** The default size limit of a message. A result part is 4 KB plus one row, and a value is rarely above 30 MB. */
export const DEFAULT_MAX_BODY_BYTES = 256 * 1024 * 1024;

/**
 * Decodes server responses. Bytes are buffered only until their frame is complete. Memory grows with the bytes
 * received, never with the size that a header announces.
 */
export class FrameDecoder {
  /**
   * The maximum body size in bytes, which may be raised temporarily for a dump. With a lower limit, large rows fail.
   * With a higher one, a faulty peer can exhaust memory.
   */
  maxBodyBytes: number;
  /** The size of the largest body so far. */
  largestBodyBytes = 0;
  /** From the latest response; undefined if that had none. */
  position: Position | undefined;
  /** The number of responses so far whose own request has committed a Raft entry. */
  commits = 0;
  #chunks: Buffer[] = [];
  #buffered = 0;
  /** Bytes of the frame being collected, header included; 0 while the header is incomplete. */
  #wanted = 0;
  readonly #rows = new RowsDecoder();

  constructor(options: { readonly maxBodyBytes?: number } = {}) {
    this.maxBodyBytes = options.maxBodyBytes ?? DEFAULT_MAX_BODY_BYTES;
  }

  /** The number of buffered bytes of an incomplete frame. */
  get bufferedBytes(): number {
    return this.#buffered;
  }

  /**
   * Consumes a chunk and returns the responses that it completes.
   *
   * @throws MalformedMessage if the bytes violate the protocol; the decoder is unusable afterwards
   */
  push(chunk: Buffer): Response[] {
    const responses: Response[] = [];
    let rest = chunk;
    // Only a frame that began in an earlier chunk is copied. All others are decoded in place.
    while (this.#buffered > 0) {
      const missing = (this.#wanted || HEADER_BYTES) - this.#buffered;
      if (rest.length < missing) {
        if (rest.length > 0) this.#keep(rest);
        return responses;
      }
      this.#keep(rest.subarray(0, missing));
      rest = rest.subarray(missing);
      const begun = Buffer.concat(this.#chunks, this.#buffered);
      this.#chunks = [];
      this.#buffered = 0;
      this.#decode(begun, responses);
    }
    this.#decode(rest, responses);
    return responses;
  }

  #keep(bytes: Buffer): void {
    this.#chunks.push(bytes);
    this.#buffered += bytes.length;
  }

  #decode(data: Buffer, responses: Response[]): void {
    let offset = 0;
    this.#wanted = 0;
    while (data.length - offset >= HEADER_BYTES) {
      const bodyBytes = data.readUInt32LE(offset) * WORD;
      this.#checkBody(bodyBytes);
      if (data.length - offset < HEADER_BYTES + bodyBytes) {
        this.#wanted = HEADER_BYTES + bodyBytes;
        break;
      }
      const type = data.readUInt8(offset + 4);
      const flags = data.readUInt16LE(offset + 6);
      const start = offset + HEADER_BYTES;
      offset = start + bodyBytes;
      const end = flags & POSITION_FLAG.present ? offset - POSITION_BYTES : offset;
      if (end <= start) throw new MalformedMessage('a message is too short for its position');
      this.position = end < offset ? readPosition(data, end, flags) : undefined;
      if (flags & POSITION_FLAG.committed) this.commits++;
      responses.push(decodeResponse(type, data.subarray(start, end), this.#rows));
    }
    if (offset < data.length) this.#keep(data.subarray(offset));
  }

  #checkBody(bodyBytes: number): void {
    if (bodyBytes === 0) throw new MalformedMessage('a message has no body');
    if (bodyBytes > this.maxBodyBytes) {
      throw new MalformedMessage(
        `a message of ${bodyBytes} bytes exceeds the limit of ${this.maxBodyBytes}`,
      );
    }
    if (bodyBytes > this.largestBodyBytes) this.largestBodyBytes = bodyBytes;
  }
}

/** Reads 48 bits of each term and index, which last for centuries. */
function readPosition(data: Buffer, offset: number, flags: number): Position {
  if ((flags & POSITION_FLAG.identity) === 0)
    throw new MalformedMessage('a position has no node ID, so the node runs a release before 0.7');
  return {
    term: data.readUIntLE(offset, 6),
    index: data.readUIntLE(offset + WORD, 6),
    entryTerm: data.readUIntLE(offset + 2 * WORD, 6),
    isLeader: (flags & POSITION_FLAG.leader) !== 0,
    nodeId: data.readBigUInt64LE(offset + 3 * WORD),
    configurationIndex: data.readUIntLE(offset + 4 * WORD, 6),
  };
}
