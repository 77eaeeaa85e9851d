/**
 * Finds the message boundaries in the stream that a node sends to a peer: a connection preamble, followed by any
 * number of messages in libraft's format.
 *
 * A message consists of its type, the size of its header, the header, and a payload whose size the header gives.
 */
import { WORD } from '../../wire/constants.js';

const APPEND_ENTRIES = 1;
const APPEND_ENTRIES_RESULT = 2;
const INSTALL_SNAPSHOT = 5;
const LAST_TYPE = 6;
/**
 * A message starts with its type and header size. A connection starts with the protocol version and a request header.
 */
const PREFIX_BYTES = 2 * WORD;
/**
 * The offset of the entry count in `APPEND_ENTRIES`. Each entry's term, type and size follow, and then one more word.
 */
const COUNT_OFFSET = PREFIX_BYTES + 4 * WORD;
const ENTRY_BYTES = 2 * WORD;
/**
 * The offset of the configuration's length in `INSTALL_SNAPSHOT`. The configuration and the database's length follow.
 */
const LIST_OFFSET = PREFIX_BYTES + 4 * WORD;
/** A header of more bytes than this means that the stream is not Raft. */
const LONGEST_HEADER = 64 * 1024 * 1024;

export class RaftStream {
  /** The first bytes of the connection, once they are complete. */
  preamble: Buffer | undefined;
  /** Whether the stream is in an unknown format. If so, the other properties are meaningless. */
  isUnknownFormat = false;
  /** Whether the last chunk contained part of a snapshot. */
  isSnapshot = false;
  #type = 0;
  /** The bytes read so far of the current prefix and header, and their expected total length. */
  #head: Buffer = Buffer.alloc(0);
  #headBytes = PREFIX_BYTES;
  /** The remaining bytes of the message's payload. */
  #left = 0;
  readonly #onAppend: (header: Buffer) => void;

  /** @param onAppend - receives the header of each AppendEntries request and response, including its type and size */
  constructor(onAppend: (header: Buffer) => void = () => undefined) {
    this.#onAppend = onAppend;
  }

  /** Whether a message has been read only in part. */
  get isWithinMessage(): boolean {
    return this.#left > 0 || this.#head.length > 0;
  }

  /** Parses the next chunk. @returns the offsets in `chunk` at which messages begin */
  read(chunk: Buffer): readonly number[] {
    const starts: number[] = [];
    this.isSnapshot = this.#left > 0 && this.#type === INSTALL_SNAPSHOT;
    for (let at = 0; at < chunk.length && !this.isUnknownFormat;) {
      if (this.#left > 0) {
        const seen = Math.min(this.#left, chunk.length - at);
        this.#left -= seen;
        at += seen;
        continue;
      }
      if (this.#head.length === 0 && this.preamble !== undefined) starts.push(at);
      const part = chunk.subarray(at, at + this.#headBytes - this.#head.length);
      this.#head = this.#head.length === 0 ? part : Buffer.concat([this.#head, part]);
      at += part.length;
      if (this.#head.length === this.#headBytes) this.#parseHead(this.#head);
    }
    return starts;
  }

  #parseHead(head: Buffer): void {
    const isPreamble = this.preamble === undefined;
    const size = isPreamble ? head.readUInt32LE(WORD) * WORD : Number(head.readBigUInt64LE(WORD));
    this.#headBytes = PREFIX_BYTES + size;
    // libdqlite reserves the later bytes of this word for a version.
    if (!isPreamble) this.#type = head.readUInt8(0);
    this.isSnapshot ||= this.#type === INSTALL_SNAPSHOT;
    if (this.#headBytes > LONGEST_HEADER || this.#type > LAST_TYPE) this.isUnknownFormat = true;
    if (head.length < this.#headBytes) return;
    if (isPreamble) this.preamble = Buffer.from(head);
    else this.#left = this.#dataBytes(head);
    const isAppend = this.#type === APPEND_ENTRIES || this.#type === APPEND_ENTRIES_RESULT;
    if (!isPreamble && isAppend && !this.isUnknownFormat) this.#onAppend(head);
    this.#head = Buffer.alloc(0);
    this.#headBytes = PREFIX_BYTES;
  }

  #dataBytes(head: Buffer): number {
    const at = (offset: number): number => {
      if (offset + WORD <= head.length) return Number(head.readBigUInt64LE(offset));
      this.isUnknownFormat = true;
      return 0;
    };
    if (this.#type === INSTALL_SNAPSHOT) return at(LIST_OFFSET + WORD + at(LIST_OFFSET));
    if (this.#type !== APPEND_ENTRIES) return 0;
    const entries = COUNT_OFFSET + WORD;
    const end = entries + at(COUNT_OFFSET) * ENTRY_BYTES;
    let bytes = 0;
    for (let entry = entries; entry < end && !this.isUnknownFormat; entry += ENTRY_BYTES) {
      // The size is the upper half of the word, after the entry's type.
      bytes += Math.floor(at(entry + WORD) / 2 ** 32);
    }
    return bytes;
  }
}
