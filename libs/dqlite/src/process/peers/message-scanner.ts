/** Finds the boundaries of dqlite's requests or responses in a stream of bytes, without buffering their bodies. */
import { HEADER_BYTES, WORD } from '../../wire/constants.js';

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

  /** @param onMessage called when the last byte of a message has been read */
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
      this.#seen += part.length;
      at += part.length;
      if (this.#seen < this.#length) continue;
      const head = this.#head;
      this.#head = Buffer.alloc(0);
      this.#seen = 0;
      this.#onMessage(head, chunk.readUInt8(at - 1));
    }
  }

  /** The length of the current message, or of a header while the header is incomplete. */
  get #length(): number {
    return HEADER_BYTES + (this.#seen < HEADER_BYTES ? 0 : this.#head.readUInt32LE(0) * WORD);
  }
}
