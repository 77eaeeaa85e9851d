/**
 * libdqlite's connection to a peer. It outlives the network connections that carry it, for two reasons:
 *
 * - libdqlite detects a closed connection only by losing a message, which may be a vote.
 * - On builds other than the pinned engine, a leader that fails to send to a member that it has not heard from yet sends
 *   the whole log or a snapshot when the member returns. If its messages are merely lost, it probes instead.
 *
 * Messages to an offline peer are therefore dropped here, without an error.
 */
import type { Duplex } from 'node:stream';
import { performance } from '../../timers.js';
import { RaftStream } from './raft-stream.js';
import type { PeerConnection } from '../peers/peer-dial.js';
import { SyntheticHeartbeats } from './synthetic-heartbeats.js';

/**
 * How many bytes of one message may be dropped silently. Other builds repeat all missed entries three times a second. With
 * a lower value, they send the whole log to a member that missed a few writes.
 */
const MAX_LOST_BYTES = 16 * 1024 * 1024;

/**
 * The longest delay after a failed dial. Without it, each message that was queued during a slow dial would wait for
 * another dial.
 */
const LONGEST_PAUSE_MS = 500;

export interface PeerLinkDeps {
  /** The peer's address in the Raft configuration. */
  readonly address: string;
  /** Our end of libdqlite's connection. */
  readonly local: Duplex;
  readonly dial: () => Promise<PeerConnection>;
  /** Receives the header of each AppendEntries request and response that libdqlite sends. */
  readonly onAppend?: (header: Buffer) => void;
}

export class PeerLink {
  /** Resolves when either side has closed the link. */
  readonly ended: Promise<void>;
  readonly #deps: PeerLinkDeps;
  readonly #heartbeats: SyntheticHeartbeats;
  readonly #messages = new RaftStream((header) => {
    this.#heartbeats.record(header);
    this.#deps.onAppend?.(header);
  });
  #peer: PeerConnection | undefined;
  #lostBytes = 0;
  /** From `performance.now()`. */
  #pauseEnd = 0;
  #lastChunkAt = 0;
  /** Whether a snapshot was sent on this connection. If it is lost silently, the leader waits 30 s for it to arrive. */
  #hasSnapshot = false;

  constructor(deps: PeerLinkDeps) {
    const { local, dial } = deps;
    this.#deps = deps;
    this.#heartbeats = new SyntheticHeartbeats(dial);
    this.ended = new Promise((resolve) => {
      local.once('close', () => {
        this.#heartbeats.reset();
        const stream = this.#peer?.stream;
        if (stream === undefined) {
          resolve();
          return;
        }
        stream.once('close', () => resolve());
        // Data that libdqlite has already sent still reaches the peer.
        stream.end(() => stream.destroy());
      });
    });
    local.on('error', () => local.destroy());
    local.on('end', () => local.destroy());
    local.on('data', (chunk: Buffer) => this.#receive(chunk));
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
    const { preamble } = this.#messages;
    if (preamble !== undefined) void this.#heartbeats.send(preamble);
  }

  /** Call this when libdqlite sends messages again. */
  endHeartbeats(): void {
    this.#heartbeats.disconnect();
  }

  /** Call this when the recorded messages no longer describe this node's role. */
  forgetHeartbeats(): void {
    this.#heartbeats.reset();
  }

  /** Closes the network connection if its fingerprint matches `shouldClose`. The next message reconnects. */
  closeWhere(shouldClose: (fingerprint: string | undefined) => boolean): void {
    if (this.#peer !== undefined && shouldClose(this.#peer.fingerprint))
      this.#peer.stream.destroy();
  }

  close(): void {
    this.#deps.local.destroy();
    this.#peer?.stream.destroy();
  }

  #receive(chunk: Buffer): void {
    const { local } = this.#deps;
    const { preamble, isUnknownFormat } = this.#messages;
    this.#lastChunkAt = performance.now();
    const [start] = this.#messages.read(chunk);
    if (this.#peer !== undefined) {
      this.#hasSnapshot ||= this.#messages.isSnapshot;
      if (!this.#peer.stream.write(chunk)) local.pause();
    } else if (isUnknownFormat) {
      local.destroy();
    } else if (start !== undefined) {
      this.#lostBytes = 0;
      if (performance.now() < this.#pauseEnd) this.#drop(chunk.length - start);
      else void this.#open(chunk.subarray(start));
    } else if (preamble === undefined && this.#messages.preamble !== undefined) {
      void this.#open(Buffer.alloc(0));
    } else if (preamble !== undefined) {
      // The rest of a message whose beginning was dropped.
      this.#drop(chunk.length);
    }
  }

  /** @param messages - the first bytes for the peer */
  async #open(messages: Buffer): Promise<void> {
    const { local, dial } = this.#deps;
    local.pause();
    const startedAt = performance.now();
    try {
      const peer = await dial();
      this.#attach(peer);
      peer.stream.write(Buffer.concat([this.#messages.preamble ?? Buffer.alloc(0), messages]));
    } catch {
      const now = performance.now();
      this.#pauseEnd = now + Math.min(now - startedAt, LONGEST_PAUSE_MS);
      this.#drop(messages.length);
    }
    local.resume();
  }

  #attach(peer: PeerConnection): void {
    const { local } = this.#deps;
    const { stream } = peer;
    // Forget the recorded messages, which never reached the peer.
    this.#heartbeats.reset();
    this.#peer = peer;
    this.#hasSnapshot = this.#messages.isSnapshot;
    const onClosed = (): void => {
      stream.destroy();
      if (this.#peer !== peer) return;
      this.#peer = undefined;
      this.#heartbeats.reset();
      if (this.#hasSnapshot) local.destroy();
      else local.resume();
    };
    stream.on('error', onClosed).on('end', onClosed).on('close', onClosed);
    stream.on('drain', () => local.resume());
    // Discard the input, because Raft's responses arrive on another connection.
    stream.resume();
    if (local.destroyed) stream.destroy();
  }

  #drop(bytes: number): void {
    this.#lostBytes += bytes;
    if (this.#messages.isSnapshot || this.#lostBytes > MAX_LOST_BYTES) this.#deps.local.destroy();
  }
}
