/** Finds the boundaries of dqlite's requests or responses in a stream of bytes, without buffering their bodies. */
import { HEADER_BYTES, POSITION_BYTES, POSITION_FLAG, WORD } from '../../wire/constants.js';

export interface ScannerOptions {
  /** Bytes before the first message: a client begins with the protocol version. */
  readonly skip: number;
  /** How much of the beginning of each message to keep; at least its header. */
  readonly headBytes: number;
}

export class MessageScanner {
  readonly #headBytes: number;
  readonly #onMessage: (head: Buffer, lastByte: number) => void;
  #skip: number;
  #head: Buffer = Buffer.alloc(0);
  #seen = 0;
  #lastByte = 0;

  /** @param onMessage called at the end of each message. Its last byte is that before the position, if it has one. */
  constructor(
    { skip, headBytes }: ScannerOptions,
    onMessage: (head: Buffer, lastByte: number) => void,
  ) {
    this.#skip = skip;
    this.#headBytes = headBytes;
    this.#onMessage = onMessage;
  }

  read(chunk: Buffer): void {
    let at = Math.min(this.#skip, chunk.length);
    this.#skip -= at;
    while (at < chunk.length) {
      const part = chunk.subarray(at, at + this.#length - this.#seen);
      if (this.#seen < this.#headBytes) {
        this.#head = Buffer.concat([this.#head, part.subarray(0, this.#headBytes - this.#seen)]);
      }
      const lastAt = this.#length - this.#positionBytes - 1 - this.#seen;
      if (lastAt >= 0 && lastAt < part.length) this.#lastByte = part.readUInt8(lastAt);
      this.#seen += part.length;
      at += part.length;
      if (this.#seen < this.#length) continue;
      const head = this.#head;
      this.#head = Buffer.alloc(0);
      this.#seen = 0;
      this.#onMessage(head, this.#lastByte);
    }
  }

  get #positionBytes(): number {
    const flags = this.#seen < HEADER_BYTES ? 0 : this.#head.readUInt16LE(6);
    return flags & POSITION_FLAG.present ? POSITION_BYTES : 0;
  }

  /** The length of the current message, or of a header while the header is incomplete. */
  get #length(): number {
    return HEADER_BYTES + (this.#seen < HEADER_BYTES ? 0 : this.#head.readUInt32LE(0) * WORD);
  }
}
