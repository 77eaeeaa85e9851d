/** Gives libdqlite sockets to its peers where bytes pass through us: over TLS, a tunnel, or an address that needs resolving. */
import { connectedPair } from '../../native/dial-fd.js';
import { timeLimit } from '../../time-limit.js';
import { wrap } from './engine-port.js';
import { greet } from '../compat/greeting.js';
import { PeerLink, type Dialled } from '../compat/peer-link.js';
import type { RaftPeer } from '../compat/raft-messages.js';

/** Opens a stream to a peer. */
export type PeerDial = (address: string, signal: AbortSignal) => Promise<Dialled>;

/** As long as libdqlite's own dialling may take. */
const DIAL_MS = 5_000;

export class PeerDialler {
  readonly #dial: PeerDial;
  readonly #links = new Set<PeerLink>();
  /** Addresses where nobody has been for long. */
  readonly #lost = new Set<string>();
  readonly #closing = new AbortController();

  constructor(dial: PeerDial) {
    this.#dial = dial;
  }

  get links(): Iterable<PeerLink> {
    return this.#links;
  }

  /** The connect function of a node: returns one end of a socket pair at once, whose other end is a {@link PeerLink}. */
  readonly connect = (address: string): number => {
    if (this.#closing.signal.aborted) throw new Error('the node is stopping');
    const [theirs, ours] = connectedPair();
    const link = new PeerLink({
      address,
      engine: wrap(ours),
      dial: () => this.#dial(address, AbortSignal.any([this.#closing.signal, timeLimit(DIAL_MS)])),
      isLost: this.#lost.has(address),
    });
    void this.#follow(link, address);
    return theirs;
  };

  /** Makes the nodes at `peers` notice that earlier connections to this one are dead. Never rejects. */
  greet(self: RaftPeer, peers: readonly string[]): Promise<void> {
    return greet(self, peers, this.#dial, this.#closing.signal);
  }

  /** Ends the connections to peers that `condemned` picks by the fingerprint of their certificate. */
  cut(condemned: (fingerprint: string | undefined) => boolean): void {
    for (const link of this.#links) link.cut(condemned);
  }

  /** Ends every connection and refuses new ones. */
  close(): void {
    this.#closing.abort();
    for (const link of this.#links) link.close();
  }

  async #follow(link: PeerLink, address: string): Promise<void> {
    this.#links.add(link);
    const isLost = await link.ended;
    this.#links.delete(link);
    if (isLost) this.#lost.add(address);
    else this.#lost.delete(address);
  }
}
