/** Reads the primitive encodings (dqlite-protocol.md, "Values") out of one message body, never past its end. */
import { WORD } from './constants.js';
import { MalformedMessage } from './malformed.js';

/** A view may keep a buffer alive that is at most this many times its own size. */
const MAX_RETENTION_RATIO = 8;

const TWO_TO_32 = 0x1_0000_0000;
/** If the high 32 bits are outside this range, the integer is not a safe JavaScript integer. */
const SAFE_HIGH_MIN = -0x20_0000;
const SAFE_HIGH_MAX = 0x1f_ffff;

/** Rounds `bytes` up to a whole number of words. */
export function padded(bytes: number): number {
  return Math.ceil(bytes / WORD) * WORD;
}

/** A cursor over a message body. Each method reads one value and advances, or throws {@link MalformedMessage}. */
export class BodyReader {
  offset = 0;
  readonly body: Buffer;
  readonly #end: number;

  /** @param end the number of readable bytes */
  constructor(body: Buffer, end: number = body.length) {
    this.body = body;
    this.#end = end;
  }

  get remaining(): number {
    return this.#end - this.offset;
  }

  #advance(bytes: number): number {
    const start = this.offset;
    if (bytes > this.#end - start)
      throw new MalformedMessage('a value runs past the end of its message');
    this.offset = start + bytes;
    return start;
  }

  uint32(): number {
    return this.body.readUInt32LE(this.#advance(4));
  }

  uint64(): bigint {
    return this.body.readBigUInt64LE(this.#advance(WORD));
  }

  /** Reads a count, size or code. A value beyond 2^53 is malformed. */
  count(): number {
    const start = this.#advance(WORD);
    const high = this.body.readUInt32LE(start + 4);
    if (high > SAFE_HIGH_MAX) throw new MalformedMessage('a count is impossibly large');
    return high * TWO_TO_32 + this.body.readUInt32LE(start);
  }

  /** Reads a signed integer, as a number if that is exact and otherwise as a bigint. */
  integer(): number | bigint {
    const start = this.#advance(WORD);
    const high = this.body.readInt32LE(start + 4);
    const low = this.body.readUInt32LE(start);
    if (high >= SAFE_HIGH_MIN && high <= SAFE_HIGH_MAX) {
      const value = high * TWO_TO_32 + low;
      if (Number.isSafeInteger(value)) return value;
    }
    return this.body.readBigInt64LE(start);
  }

  float(): number {
    return this.body.readDoubleLE(this.#advance(WORD));
  }

  /** Whether the word is not zero. */
  flag(): boolean {
    const start = this.#advance(WORD);
    return (this.body.readUInt32LE(start) | this.body.readUInt32LE(start + 4)) !== 0;
  }

  /** Skips `bytes` bytes and returns their offset. */
  skip(bytes: number): number {
    return this.#advance(bytes);
  }

  /** NUL-terminated UTF-8, padded to a word. */
  text(): string {
    const start = this.offset;
    const nul = this.body.indexOf(0, start);
    if (nul === -1 || nul >= this.#end) throw new MalformedMessage('a string is not terminated');
    this.#advance(padded(nul - start + 1));
    return this.body.toString('utf8', start, nul);
  }

  /** Length and bytes, padded to a word; a view of the message. */
  bytes(): Buffer {
    const length = this.count();
    const start = this.#advance(padded(length));
    return this.body.subarray(start, start + length);
  }

  /** Like {@link bytes}, but copies a small value that would otherwise keep a much larger buffer alive. */
  blob(): Buffer {
    const view = this.bytes();
    return view.length * MAX_RETENTION_RATIO < view.buffer.byteLength ? Buffer.from(view) : view;
  }
}
