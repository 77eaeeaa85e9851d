/**
 * Tracks the connections that are proxied to a node, so that they can be closed when a peer loses trust or the node
 * stops.
 */
import type { Duplex } from 'node:stream';
import { performance, sleep as pause } from '../../timers.js';
import { splice } from '../../transport/splice.js';
import { watchKind, type ConnectionKind } from './connection-kind.js';
import { disconnectWhenIdle } from './silent-writers.js';

/** The polling interval while clients are drained. */
const POLL_MS = 5;

interface ProxiedConnection<Owner> {
  readonly owner: Owner;
  /** The peer's stream and the engine's stream. */
  readonly ends: readonly [Duplex, Duplex];
  kind: ConnectionKind;
  /** Whether the peer has sent data since the engine last did. */
  isWaiting: boolean;
}

/** Callbacks for inbound connections that carry Raft messages. */
export interface RaftWatch {
  /** @param peer - the address of the sending node */
  readonly began: (stream: Duplex, peer: string, received: Buffer) => void;
  readonly ended: () => void;
}

/** Pairs of piped streams, each with an owner. */
export class Connections<Owner> {
  readonly #connections = new Set<ProxiedConnection<Owner>>();
  readonly #raftWatch: RaftWatch | undefined;

  constructor(raftWatch?: RaftWatch) {
    this.#raftWatch = raftWatch;
  }

  get size(): number {
    return this.#connections.size;
  }

  /** Pipes a peer's stream and the engine's stream to each other until either closes. */
  join(owner: Owner, peer: Duplex, engine: Duplex): void {
    const ends = [peer, engine] as const;
    const connection: ProxiedConnection<Owner> = { owner, ends, kind: 'unknown', isWaiting: false };
    this.#connections.add(connection);
    peer.on('data', () => {
      connection.isWaiting = true;
    });
    engine.on('data', () => {
      connection.isWaiting = false;
    });
    watchKind(peer, (kind, raft) => {
      connection.kind = kind;
      if (raft !== undefined) this.#raftWatch?.began(peer, raft.peer, raft.received);
    });
    disconnectWhenIdle(peer, engine);
    void splice(peer, engine).then(() => this.#forget(connection));
  }

  /** Closes the connections that match `shouldClose`. */
  closeWhere(shouldClose: (owner: Owner, kind: ConnectionKind) => boolean): void {
    for (const { owner, kind, ends } of this.#connections) {
      if (shouldClose(owner, kind)) for (const end of ends) end.destroy();
    }
  }

  /**
   * Disconnects each client once it has its response. A client that is disconnected earlier cannot know whether its
   * write was committed. Resolves when all current clients are disconnected, or after `timeoutMs`.
   */
  async drainClients(timeoutMs: number): Promise<void> {
    const end = performance.now() + timeoutMs;
    const clients = [...this.#connections].filter(({ kind }) => kind === 'client');
    while (clients.some((client) => this.#connections.has(client)) && performance.now() < end) {
      // A request may have arrived that has not been read yet.
      await pause(POLL_MS);
      for (const { ends, isWaiting } of clients) {
        // Data that the engine has already sent still reaches the peer.
        if (!isWaiting) ends[1].destroy();
      }
    }
  }

  #forget(connection: ProxiedConnection<Owner>): void {
    this.#connections.delete(connection);
    if (connection.kind === 'raft') this.#raftWatch?.ended();
  }
}
