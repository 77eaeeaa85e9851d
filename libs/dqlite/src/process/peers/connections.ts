/**
 * Tracks the connections that are proxied to a node, so that they can be closed when a peer loses trust or the node
 * stops.
 */
import type { Duplex } from 'node:stream';
import { performance, sleep } from '../../timers.js';
import { splice } from '../../transport/splice.js';
import { encodeStopNotice } from '../../wire/stop-notice.js';
import { watchKind, type ConnectionKind } from './connection-kind.js';
import { LostWriters, type WatchedConnection } from './lost-writers.js';
import { disconnectWhenIdle } from './silent-writers.js';

/** How long clients get to receive their responses and to disconnect. */
const DRAIN_MS = 1_000;
/** The polling interval while clients are drained. */
const POLL_MS = 5;

interface ProxiedConnection<Owner> extends WatchedConnection {
  readonly owner: Owner;
  kind: ConnectionKind;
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
  readonly #lostWriters = new LostWriters(this.#connections);
  readonly #raftWatch: RaftWatch | undefined;
  #isDraining = false;

  constructor(raftWatch?: RaftWatch) {
    this.#raftWatch = raftWatch;
  }

  get size(): number {
    return this.#connections.size;
  }

  /** Pipes a peer's stream and the node's stream to each other until either closes. */
  join(owner: Owner, peer: Duplex, local: Duplex): void {
    const ends = [peer, local] as const;
    if (this.#isDraining) return ends.forEach((end) => end.destroy());
    const client = disconnectWhenIdle(peer, local, () => this.#lostWriters.watch());
    const connection: ProxiedConnection<Owner> = { owner, ends, kind: 'unknown', ...client };
    this.#connections.add(connection);
    watchKind(peer, (kind, raft) => {
      connection.kind = kind;
      if (raft !== undefined) this.#raftWatch?.began(peer, raft.peer, raft.received);
    });
    void splice(peer, local).then(() => this.#forget(connection));
  }

  /** Closes the connections that match `shouldClose`. */
  closeWhere(shouldClose: (owner: Owner, kind: ConnectionKind) => boolean): void {
    for (const { owner, kind, ends } of this.#connections) {
      if (shouldClose(owner, kind)) for (const end of ends) end.destroy();
    }
  }

  /**
   * Sends each client the stop notice once it has its responses, and rejects new connections meanwhile. Resolves when
   * all clients have disconnected, or after `timeoutMs`.
   */
  async drainClients(timeoutMs = DRAIN_MS): Promise<void> {
    const end = performance.now() + timeoutMs;
    this.#isDraining = true;
    this.closeWhere((_, kind) => kind === 'unknown');
    const clients = [...this.#connections].filter(({ kind }) => kind === 'client');
    clients.forEach(sendStopNotice);
    while (clients.some((client) => this.#connections.has(client)) && performance.now() < end) {
      await sleep(POLL_MS);
    }
    this.#isDraining = false;
  }

  #forget(connection: ProxiedConnection<Owner>): void {
    this.#connections.delete(connection);
    if (connection.kind === 'raft') this.#raftWatch?.ended();
  }
}

/**
 * A request may already be on its way. If the connection only closed, the client could not know whether that request
 * was committed.
 */
function sendStopNotice({ ends: [peer, local], isAnswered }: ProxiedConnection<unknown>): void {
  const sendIfAnswered = (): void => {
    if (!peer.writable || !isAnswered()) return;
    // Discard later requests, but read until the client closes. Unread data would cause a reset, which can lose the notice.
    peer.removeAllListeners('data').resume().end(encodeStopNotice());
  };
  // This listener runs after those that count and forward the response.
  local.on('data', sendIfAnswered);
  sendIfAnswered();
}
