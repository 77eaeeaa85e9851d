/**
 * Finds the messages in what an engine sends to a peer: an introduction, and then any number of them, as libraft has them.
 *
 * A message is its type, the size of its header, that header, and data, whose size the header tells.
 */
import { WORD } from '../../wire/constants.js';

const APPEND_ENTRIES = 1;
const APPEND_ENTRIES_RESULT = 2;
const INSTALL_SNAPSHOT = 5;
const LAST_TYPE = 6;
/** Of a message: type and size of its header. Of the introduction: the protocol's version, and a request with its words. */
const PREAMBLE_BYTES = 2 * WORD;
/** Of `APPEND_ENTRIES`: where the number of entries is. Term, type and size of each of them follow, and a word for something else. */
const COUNT_OFFSET = PREAMBLE_BYTES + 4 * WORD;
const ENTRY_BYTES = 2 * WORD;
/** Of `INSTALL_SNAPSHOT`: where the length of the members' list is. The list follows, and then the length of the database. */
const LIST_OFFSET = PREAMBLE_BYTES + 4 * WORD;
/** No header is longer, unless this is something else, bytes. */
const LONGEST_HEADER = 64 * 1024 * 1024;

export class RaftStream {
  /** What the connection began with, once all of it was seen. */
  introduction: Buffer | undefined;
  /** Whether this is no such stream, so that nothing else here means anything. */
  isForeign = false;
  /** Whether there was something of a snapshot in the last chunk: of the whole database. */
  isSnapshot = false;
  #type = 0;
  /** What was seen of the preamble, and then also of the header, and how long that is in all. */
  #head: Buffer = Buffer.alloc(0);
  #headBytes = PREAMBLE_BYTES;
  /** Bytes to come of the message's data. */
  #left = 0;
  readonly #onAppend: (header: Buffer) => void;

  /** @param onAppend - told of each `APPEND_ENTRIES` and of each answer to one: its header, with type and size in front */
  constructor(onAppend: (header: Buffer) => void = () => undefined) {
    this.#onAppend = onAppend;
  }

  /** Whether the rest of a message is still to come. */
  get isWithinMessage(): boolean {
    return this.#left > 0 || this.#head.length > 0;
  }

  /** @returns where in `chunk`, the next that was sent, messages begin */
  read(chunk: Buffer): readonly number[] {
    const starts: number[] = [];
    this.isSnapshot = this.#left > 0 && this.#type === INSTALL_SNAPSHOT;
    for (let at = 0; at < chunk.length && !this.isForeign;) {
      if (this.#left > 0) {
        const seen = Math.min(this.#left, chunk.length - at);
        this.#left -= seen;
        at += seen;
        continue;
      }
      if (this.#head.length === 0 && this.introduction !== undefined) starts.push(at);
      const part = chunk.subarray(at, at + this.#headBytes - this.#head.length);
      this.#head = this.#head.length === 0 ? part : Buffer.concat([this.#head, part]);
      at += part.length;
      if (this.#head.length === this.#headBytes) this.#understand(this.#head);
    }
    return starts;
  }

  #understand(head: Buffer): void {
    const isIntroduction = this.introduction === undefined;
    const size = isIntroduction
      ? head.readUInt32LE(WORD) * WORD
      : Number(head.readBigUInt64LE(WORD));
    this.#headBytes = PREAMBLE_BYTES + size;
    // The Raft library of libcowsql puts a version into the later bytes of this word.
    if (!isIntroduction) this.#type = head.readUInt8(0);
    this.isSnapshot ||= this.#type === INSTALL_SNAPSHOT;
    if (this.#headBytes > LONGEST_HEADER || this.#type > LAST_TYPE) this.isForeign = true;
    if (head.length < this.#headBytes) return;
    if (isIntroduction) this.introduction = Buffer.from(head);
    else this.#left = this.#dataBytes(head);
    const isAppend = this.#type === APPEND_ENTRIES || this.#type === APPEND_ENTRIES_RESULT;
    if (!isIntroduction && isAppend && !this.isForeign) this.#onAppend(head);
    this.#head = Buffer.alloc(0);
    this.#headBytes = PREAMBLE_BYTES;
  }

  #dataBytes(head: Buffer): number {
    const at = (offset: number): number => {
      if (offset + WORD <= head.length) return Number(head.readBigUInt64LE(offset));
      this.isForeign = true;
      return 0;
    };
    if (this.#type === INSTALL_SNAPSHOT) return at(LIST_OFFSET + WORD + at(LIST_OFFSET));
    if (this.#type !== APPEND_ENTRIES) return 0;
    const entries = COUNT_OFFSET + WORD;
    const end = entries + at(COUNT_OFFSET) * ENTRY_BYTES;
    let bytes = 0;
    for (let entry = entries; entry < end && !this.isForeign; entry += ENTRY_BYTES) {
      // Its type comes before that in the same word.
      bytes += Math.floor(at(entry + WORD) / 2 ** 32);
    }
    return bytes;
  }
}
