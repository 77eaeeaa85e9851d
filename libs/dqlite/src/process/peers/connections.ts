/** The connections that we carry for a node, and whose they are: what has to be cut when trust ends or the node stops. */
import type { Duplex } from 'node:stream';
import { performance, sleep as pause } from '../../timers.js';
import { splice } from '../../transport/splice.js';
import { watchKind, type ConnectionKind } from './connection-kind.js';
import { endWhenSilent } from './silent-writers.js';

/** Pause between two looks at who waits for an answer, milliseconds. */
const LOOK_MS = 5;

interface Carried<Owner> {
  readonly owner: Owner;
  /** The peer's and the engine's. */
  readonly ends: readonly [Duplex, Duplex];
  kind: ConnectionKind;
  /** Whether the peer has sent something since the engine did. */
  isWaiting: boolean;
}

/** Told of the connections over which a peer sends Raft's messages. */
export interface RaftWatch {
  /** @param peer - the address of the node that sends them */
  readonly began: (stream: Duplex, peer: string) => void;
  readonly ended: () => void;
}

/** Joined pairs of streams, each with an owner. */
export class Connections<Owner> {
  readonly #carried = new Set<Carried<Owner>>();
  readonly #raftWatch: RaftWatch | undefined;

  constructor(raftWatch?: RaftWatch) {
    this.#raftWatch = raftWatch;
  }

  get size(): number {
    return this.#carried.size;
  }

  /** Joins a peer's stream and the engine's until either ends. */
  join(owner: Owner, peer: Duplex, engine: Duplex): void {
    const ends = [peer, engine] as const;
    const carried: Carried<Owner> = { owner, ends, kind: 'unknown', isWaiting: false };
    this.#carried.add(carried);
    peer.on('data', () => {
      carried.isWaiting = true;
    });
    engine.on('data', () => {
      carried.isWaiting = false;
    });
    watchKind(peer, (kind, node) => {
      carried.kind = kind;
      if (node !== undefined) this.#raftWatch?.began(peer, node);
    });
    endWhenSilent(peer, engine);
    void splice(peer, engine).then(() => this.#forget(carried));
  }

  /** Cuts the connections that `condemned` picks. */
  cut(condemned: (owner: Owner, kind: ConnectionKind) => boolean): void {
    for (const { owner, kind, ends } of this.#carried) {
      if (condemned(owner, kind)) for (const end of ends) end.destroy();
    }
  }

  /**
   * Ends the connection of each client once it has its answer: one that is cut before cannot know whether its write was
   * committed. Resolves when all that there are have ended, at the latest after `limitMs`.
   */
  async dismissClients(limitMs: number): Promise<void> {
    const end = performance.now() + limitMs;
    const clients = [...this.#carried].filter(({ kind }) => kind === 'client');
    while (clients.some((client) => this.#carried.has(client)) && performance.now() < end) {
      // A request may have come that we have not read yet.
      await pause(LOOK_MS);
      for (const { ends, isWaiting } of clients) {
        // What the engine has sent still gets to the peer.
        if (!isWaiting) ends[1].destroy();
      }
    }
  }

  #forget(carried: Carried<Owner>): void {
    this.#carried.delete(carried);
    if (carried.kind === 'raft') this.#raftWatch?.ended();
  }
}
