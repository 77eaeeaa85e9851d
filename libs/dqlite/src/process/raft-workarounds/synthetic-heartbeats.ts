/**
 * Synthetic heartbeats to one follower, or a follower's synthetic responses to its leader. They use a separate
 * connection, because libdqlite's may be occupied by a large message.
 *
 * Neither message can commit an entry, so either may arrive at any time. docs/internals/engine.md has the argument.
 */
import { performance } from '../../timers.js';
import { WORD } from '../../wire/constants.js';
import type { PeerConnection } from '../peers/peer-dial.js';
import { heartbeat, isAppendResponse, withoutProgress } from './raft-messages.js';

/** How long the entry that a heartbeat refers to may still be in transit, in milliseconds. */
const ARRIVAL_MS = 1_000;

export class SyntheticHeartbeats {
  readonly #dial: () => Promise<PeerConnection>;
  /** From the last AppendEntries request: the leader's term, and the entry that the follower must already have. */
  #last: { readonly term: bigint; readonly entry: bigint } | undefined;
  /** When libdqlite last began to send a message, from `performance.now()`. */
  #lastAt = 0;
  #prepared: { readonly message: Buffer; readonly validFrom: number } | undefined;
  #connection: Promise<PeerConnection | undefined> | undefined;

  constructor(dial: () => Promise<PeerConnection>) {
    this.#dial = dial;
  }

  /** Records an AppendEntries request or response of libdqlite. @param header includes the type and size words */
  record(header: Buffer): void {
    this.#lastAt = performance.now();
    if (isAppendResponse(header)) this.#recordResponse(header);
    else this.#recordRequest(header);
  }

  /** Milliseconds since libdqlite last began to send a message; `undefined` if there is nothing to send in its place. */
  get silentMs(): number | undefined {
    const now = performance.now();
    return this.#prepared === undefined || now < this.#prepared.validFrom
      ? undefined
      : now - this.#lastAt;
  }

  /** Sends one message. The connection stays open for the next. */
  async send(preamble: Buffer): Promise<void> {
    const { message } = this.#prepared ?? {};
    if (message === undefined) return;
    const connecting = (this.#connection ??= this.#connect(preamble));
    const stream = (await connecting)?.stream;
    if (stream?.destroyed === false) stream.write(message);
    else if (this.#connection === connecting) this.#connection = undefined;
  }

  disconnect(): void {
    void this.#connection?.then((connected) => connected?.stream.destroy());
    this.#connection = undefined;
  }

  /** Sends nothing more until libdqlite has sent messages again. */
  reset(): void {
    this.disconnect();
    this.#last = undefined;
    this.#prepared = undefined;
  }

  #recordResponse(header: Buffer): void {
    const rejected = header.readBigUInt64LE(3 * WORD);
    this.#prepared =
      rejected === 0n ? { message: withoutProgress(header), validFrom: this.#lastAt } : undefined;
  }

  /**
   * A heartbeat refers to an entry of the leader's current term. A follower that accepts it has only this leader's
   * entries from there on, so its real response is accurate.
   */
  #recordRequest(header: Buffer): void {
    const [term = 0n, entry = 0n, entryTerm = 0n] = [2, 3, 4].map((at) =>
      header.readBigUInt64LE(at * WORD),
    );
    const last = this.#last;
    this.#last = { term, entry };
    if (last === undefined || last.term !== term || entry < last.entry) {
      this.#prepared = undefined;
    } else if (this.#prepared === undefined && entry > last.entry && entryTerm === term) {
      const message = heartbeat(term, entry, entryTerm);
      this.#prepared = { message, validFrom: this.#lastAt + ARRIVAL_MS };
    }
  }

  async #connect(preamble: Buffer): Promise<PeerConnection | undefined> {
    try {
      const connected = await this.#dial();
      const { stream } = connected;
      stream.on('error', () => stream.destroy()).on('end', () => stream.destroy());
      // Discard the input, because Raft's responses arrive on another connection.
      stream.resume();
      stream.write(preamble);
      return connected;
    } catch {
      return undefined;
    }
  }
}
