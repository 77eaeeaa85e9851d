/**
 * Handles raw TCP sockets that offered the dqlite ALPN name: terminates TLS, checks trust, and pipes them to the
 * node.
 */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { clearTimeout, setTimeout } from '../../timers.js';
import { fingerprintOf } from '../../transport/certificates.js';
import { contextOf } from '../../transport/dial.js';
import { DQLITE_ALPN } from '../../transport/upgrade.js';
import { Connections, type RaftWatch } from './connections.js';
import { respondToLeaderPoll, LEADER_POLL_ALPN } from './leader-poll.js';
import type { Trust } from './trust.js';

/** The timeout for the rest of a TLS handshake. */
const HANDSHAKE_MS = 10_000;
/**
 * The limit on concurrent handshakes, which any unauthenticated client can start. A new one evicts the oldest, because
 * rejecting the newest would let idle clients lock out the members.
 */
const MAX_HANDSHAKES = 128;

/** What a gate needs from its node. */
export interface GatedNode {
  /** Opens a socket to the node. Throws unless the node is running. */
  readonly connectAsPeer: () => Socket;
  /** Returns the ID of the leader that this node is in contact with, or 0. */
  readonly activeLeader: () => Promise<bigint>;
  readonly raftWatch?: RaftWatch;
}

/** Accepts the inbound connections of a node in `tunnel` mode. */
export class InboundConnections {
  /** The owner of a connection is the fingerprint of the peer's certificate. */
  readonly connections: Connections<string>;
  /** The trust list for new connections. Replacing it does not affect existing ones. */
  trust: Trust;
  readonly #node: GatedNode;
  readonly #handshakes = new Set<TLSSocket>();
  #isOpen = true;

  constructor(trust: Trust, node: GatedNode) {
    this.connections = new Connections(node.raftWatch);
    this.trust = trust;
    this.#node = node;
  }

  /** @param head the bytes that were already read from the socket */
  accept(socket: Socket, head: Buffer): void {
    socket.on('error', () => socket.destroy());
    if (!this.#isOpen) {
      socket.destroy();
      return;
    }
    this.#evictOldest();
    socket.allowHalfOpen = true;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 3_000);
    if (head.length > 0) socket.unshift(head);
    const secure = new TLSSocket(socket, {
      isServer: true,
      secureContext: contextOf(this.trust.source.serving),
      requestCert: true,
      // The certificate is verified by fingerprint below, never by chain.
      rejectUnauthorized: false,
      // A client that polls for the leader offers both names.
      ALPNProtocols: [LEADER_POLL_ALPN, DQLITE_ALPN],
    });
    this.#handshakes.add(secure);
    const timer = setTimeout(() => secure.destroy(), HANDSHAKE_MS);
    secure.on('error', () => secure.destroy());
    secure.once('close', () => {
      clearTimeout(timer);
      this.#handshakes.delete(secure);
    });
    secure.once('secure', () => {
      clearTimeout(timer);
      this.#handshakes.delete(secure);
      this.#admit(secure);
    });
  }

  /** Rejects new connections, and closes pending handshakes and established connections. */
  close(): void {
    this.#isOpen = false;
    for (const secure of this.#handshakes) secure.destroy();
    this.connections.closeWhere(() => true);
  }

  #evictOldest(): void {
    const [oldest] = this.#handshakes;
    if (oldest === undefined || this.#handshakes.size < MAX_HANDSHAKES) return;
    this.#handshakes.delete(oldest);
    oldest.destroy();
  }

  #admit(secure: TLSSocket): void {
    const certificate = secure.getPeerX509Certificate();
    const isAdmitted =
      this.#isOpen &&
      typeof secure.alpnProtocol === 'string' &&
      certificate !== undefined &&
      this.trust.accepts(certificate);
    if (isAdmitted) servePeer(secure, this.#node, this.connections, fingerprintOf(certificate));
    else secure.destroy();
  }
}

/** Responds to the leader poll of an admitted peer, or pipes its connection to the node. */
export function servePeer<Owner>(
  socket: Socket,
  node: GatedNode,
  connections: Connections<Owner>,
  owner: Owner,
): void {
  if (socket instanceof TLSSocket && socket.alpnProtocol === LEADER_POLL_ALPN) {
    void respondToLeaderPoll(socket, node.activeLeader);
    return;
  }
  try {
    connections.join(owner, socket, node.connectAsPeer());
  } catch {
    // Close the connection while the node is starting or stopping. The peer will reconnect.
    socket.destroy();
  }
}
