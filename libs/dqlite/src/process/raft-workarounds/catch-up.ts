/**
 * Detects when a node that has started has stored the entries that it missed. libdqlite does not report that, so this
 * reads the headers of the node's AppendEntries messages until then.
 */
import type { Duplex } from 'node:stream';
import { performance, sleep } from '../../timers.js';
import { WORD } from '../../wire/constants.js';
import type { PeerFailureDetector } from './peer-failure-detector.js';
import { isAppendResponse } from './raft-messages.js';
import { RaftStream } from './raft-stream.js';

/** How long a leader may take to connect. libdqlite dials a lost peer once per second. */
const CONTACT_MS = 2_000;
const POLL_MS = 20;

export class CatchUpMonitor {
  readonly #detector: Pick<PeerFailureDetector, 'isInContact'>;
  readonly #peers = new Set<string>();
  /** The leader's commit index when it had sent all missed entries; `undefined` while it is still sending them. */
  #target: bigint | undefined;
  #isDone = false;

  constructor(detector: Pick<PeerFailureDetector, 'isInContact'>) {
    this.#detector = detector;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Follows an inbound Raft connection. @param received the bytes that have already arrived */
  listen(stream: Duplex, peer: string, received: Buffer): void {
    const messages = new RaftStream((header) => this.#recordReceived(header));
    const read = (chunk: Buffer): void => {
      if (this.#isDone) stream.off('data', read);
      else messages.read(chunk);
    };
    this.#peers.add(peer);
    stream.on('data', read);
    read(received);
  }

  /** Records an AppendEntries request or response of this node. Only a leader sends requests. */
  recordSent(header: Buffer): void {
    if (this.#isDone) return;
    const [rejected, stored] = [wordAt(header, 3), wordAt(header, 4)];
    const hasTarget = rejected === 0n && this.#target !== undefined && stored >= this.#target;
    this.#isDone = hasTarget || !isAppendResponse(header);
  }

  /** Resolves when the node has caught up or stopped, or if no peer is sending anything. */
  async wait(): Promise<void> {
    const contactEnd = performance.now() + CONTACT_MS;
    const isReceiving = (): boolean =>
      [...this.#peers].some((peer) => this.#detector.isInContact(peer));
    while (!this.#isDone && (isReceiving() || performance.now() < contactEnd)) await sleep(POLL_MS);
  }

  close(): void {
    this.#isDone = true;
  }

  #recordReceived(header: Buffer): void {
    const [previous, committed] = [wordAt(header, 3), wordAt(header, 5)];
    // A synthetic heartbeat has no commit index, and neither has a request with only a part of an earlier term.
    if (isAppendResponse(header) || committed === 0n) return;
    // New entries queue behind the missed ones, which other builds even repeat until they get a response.
    this.#target = previous < committed ? undefined : (this.#target ?? committed);
  }
}

function wordAt(header: Buffer, position: number): bigint {
  return header.length < (position + 1) * WORD ? 0n : header.readBigUInt64LE(position * WORD);
}
