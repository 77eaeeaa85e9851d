/**
 * Provides libdqlite's outbound connections when they need a proxy: for TLS, a tunnel, or a host name that must be
 * resolved.
 */
import { anySignal } from '../../any-signal.js';
import { connectedPair } from '../../native/dial-fd.js';
import { timeLimit } from '../../time-limit.js';
import { socketFromDescriptor } from '../../compat/node/sockets.js';
import { greet } from '../raft-workarounds/greeting.js';
import type { PeerDial } from './peer-dial.js';
import { PeerLink } from '../raft-workarounds/peer-link.js';
import type { RaftPeer } from '../raft-workarounds/raft-messages.js';

/** The same as libdqlite's dial timeout. */
const DIAL_MS = 5_000;

export class PeerDialer {
  /** Receives the header of each AppendEntries request and response that libdqlite sends. */
  onAppend: ((header: Buffer) => void) | undefined;
  readonly #dial: PeerDial;
  readonly #links = new Set<PeerLink>();
  readonly #closing = new AbortController();

  constructor(dial: PeerDial) {
    this.#dial = dial;
  }

  get links(): Iterable<PeerLink> {
    return this.#links;
  }

  /**
   * The node's connect function. Synchronously returns one end of a socket pair, whose other end is a {@link PeerLink}.
   */
  readonly connect = (address: string): number => {
    if (this.#closing.signal.aborted) throw new Error('the node is stopping');
    const [theirs, ours] = connectedPair();
    const link = new PeerLink({
      address,
      local: socketFromDescriptor(ours),
      dial: () => this.#dial(address, anySignal(this.#closing.signal, timeLimit(DIAL_MS))),
      onAppend: (header) => this.onAppend?.(header),
    });
    this.#links.add(link);
    void link.ended.then(() => this.#links.delete(link));
    return theirs;
  };

  /** Makes `peers` notice that their earlier connections to this node are dead. Never rejects. */
  greet(self: RaftPeer, peers: readonly string[]): Promise<void> {
    return greet(self, peers, this.#dial, this.#closing.signal);
  }

  /** Closes the connections whose certificate fingerprint matches `shouldClose`. */
  closeWhere(shouldClose: (fingerprint: string | undefined) => boolean): void {
    for (const link of this.#links) link.closeWhere(shouldClose);
  }

  /** Closes every connection and rejects new ones. */
  close(): void {
    this.#closing.abort();
    for (const link of this.#links) link.close();
  }
}
