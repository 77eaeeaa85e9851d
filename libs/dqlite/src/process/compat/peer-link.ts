/**
 * What libdqlite takes for a connection to a peer. It outlives the ones that carry it.
 *
 * libdqlite finds out by a lost message that a connection has ended, and that may be a vote. And a leader that could not send
 * something to a member that it has not heard of yet sends it the whole log, or all of the database, as soon as it is back;
 * one whose messages got lost on their way asks how far it is. So messages to nobody get lost here.
 */
import type { Duplex } from 'node:stream';
import { performance } from '../../timers.js';
import { RaftStream } from './raft-stream.js';
import { SyntheticHeartbeats } from './synthetic-heartbeats.js';

/**
 * As much of one message may get lost, bytes. Lower: a member that comes back after a few writes gets the whole log. Higher:
 * a leader that repeats what a member has missed, three times a second, is kept busy by that for longer.
 */
const MAX_LOST_BYTES = 16 * 1024 * 1024;

/**
 * Longest time without another attempt after one that has failed, milliseconds: what was sent while a host did not answer
 * must not wait for an answer one by one.
 */
const LONGEST_PAUSE_MS = 500;

/** A connection, and the fingerprint of the certificate that the peer presented, if any. */
export interface Dialled {
  readonly stream: Duplex;
  readonly fingerprint: string | undefined;
}

export interface PeerLinkDeps {
  /** Of the peer, as the Raft configuration has it. */
  readonly address: string;
  /** Our end of libdqlite's connection. */
  readonly engine: Duplex;
  readonly dial: () => Promise<Dialled>;
  /** Whether nobody has been there for long: libdqlite then learns at once that a dial has failed. */
  readonly isLost: boolean;
}

export class PeerLink {
  /** Resolves when libdqlite or this has given up the connection, with whether the peer is lost. */
  readonly ended: Promise<boolean>;
  readonly #deps: PeerLinkDeps;
  readonly #heartbeats: SyntheticHeartbeats;
  readonly #messages = new RaftStream((header) => this.#heartbeats.record(header));
  #peer: Dialled | undefined;
  #isLost: boolean;
  #lostBytes = 0;
  /** On the clock of `performance.now()`. */
  #pauseEnd = 0;
  #lastChunkAt = 0;
  /** Whether the peer was sent a snapshot, for whose arrival a leader would wait half a minute. */
  #hasSnapshot = false;

  constructor(deps: PeerLinkDeps) {
    const { engine, dial, isLost } = deps;
    this.#deps = deps;
    this.#heartbeats = new SyntheticHeartbeats(dial);
    this.#isLost = isLost;
    this.ended = new Promise((resolve) => {
      engine.once('close', () => {
        this.#heartbeats.reset();
        const stream = this.#peer?.stream;
        if (stream === undefined) {
          resolve(this.#isLost);
          return;
        }
        stream.once('close', () => resolve(this.#isLost));
        // What libdqlite has sent still gets to the peer.
        stream.end(() => stream.destroy());
      });
    });
    engine.on('error', () => engine.destroy());
    engine.on('end', () => engine.destroy());
    engine.on('data', (chunk: Buffer) => this.#receive(chunk));
  }

  get address(): string {
    return this.#deps.address;
  }

  /** See {@link SyntheticHeartbeats.silentMs}; `undefined` while the peer is not connected. */
  get silentMs(): number | undefined {
    return this.#peer === undefined ? undefined : this.#heartbeats.silentMs;
  }

  /** Milliseconds since the last bytes of an unfinished message came from libdqlite; `undefined` between messages. */
  get transferIdleMs(): number | undefined {
    return this.#messages.isWithinMessage ? performance.now() - this.#lastChunkAt : undefined;
  }

  /** Sends one synthetic heartbeat or response. */
  sendHeartbeat(): void {
    const { introduction } = this.#messages;
    if (introduction !== undefined) void this.#heartbeats.send(introduction);
  }

  /** libdqlite sends its own messages again. */
  endHeartbeats(): void {
    this.#heartbeats.disconnect();
  }

  /** The recorded messages no longer describe this node's role. */
  forgetHeartbeats(): void {
    this.#heartbeats.reset();
  }

  /** Ends the connection to a peer that `condemned` picks by its fingerprint. The next message opens another. */
  cut(condemned: (fingerprint: string | undefined) => boolean): void {
    if (this.#peer !== undefined && condemned(this.#peer.fingerprint)) this.#peer.stream.destroy();
  }

  close(): void {
    this.#deps.engine.destroy();
    this.#peer?.stream.destroy();
  }

  #receive(chunk: Buffer): void {
    const { engine } = this.#deps;
    const { introduction, isForeign } = this.#messages;
    this.#lastChunkAt = performance.now();
    const [start] = this.#messages.read(chunk);
    if (this.#peer !== undefined) {
      this.#hasSnapshot ||= this.#messages.isSnapshot;
      if (!this.#peer.stream.write(chunk)) engine.pause();
    } else if (isForeign) {
      engine.destroy();
    } else if (start !== undefined) {
      this.#lostBytes = 0;
      if (performance.now() < this.#pauseEnd) this.#lose(chunk.length - start);
      else void this.#open(chunk.subarray(start));
    } else if (introduction === undefined && this.#messages.introduction !== undefined) {
      void this.#open(Buffer.alloc(0));
    } else if (introduction !== undefined) {
      // The rest of a message whose beginning got lost.
      this.#lose(chunk.length);
    }
  }

  /** @param messages - the first bytes for the peer */
  async #open(messages: Buffer): Promise<void> {
    const { engine, dial } = this.#deps;
    engine.pause();
    const startedAt = performance.now();
    try {
      const peer = await dial();
      this.#carryOver(peer);
      peer.stream.write(Buffer.concat([this.#messages.introduction ?? Buffer.alloc(0), messages]));
    } catch {
      const now = performance.now();
      this.#pauseEnd = now + Math.min(now - startedAt, LONGEST_PAUSE_MS);
      this.#lose(messages.length);
    }
    engine.resume();
  }

  #carryOver(peer: Dialled): void {
    const { engine } = this.#deps;
    const { stream } = peer;
    // What was said before got lost.
    this.#heartbeats.reset();
    this.#peer = peer;
    this.#isLost = false;
    this.#hasSnapshot = this.#messages.isSnapshot;
    const over = (): void => {
      stream.destroy();
      if (this.#peer !== peer) return;
      this.#peer = undefined;
      this.#heartbeats.reset();
      if (this.#hasSnapshot) engine.destroy();
      else engine.resume();
    };
    stream.on('error', over).on('end', over).on('close', over);
    stream.on('drain', () => engine.resume());
    // Raft's answers come over another connection.
    stream.resume();
    if (engine.destroyed) stream.destroy();
  }

  #lose(bytes: number): void {
    this.#lostBytes += bytes;
    if (!this.#isLost && !this.#messages.isSnapshot && this.#lostBytes <= MAX_LOST_BYTES) return;
    this.#isLost = true;
    this.#deps.engine.destroy();
  }
}
