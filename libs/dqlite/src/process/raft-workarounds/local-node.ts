/** The node in this process, as the Raft workarounds see it. */
import type { Duplex } from 'node:stream';
import { NodeRequests, type RaftMember } from '../node-requests.js';
import type { PeerDial } from './peer-connection.js';
import { preamble, type RaftPeer } from './raft-messages.js';

export interface LocalNode extends RaftPeer {
  readonly directory: string;
  /** Opens a client connection to the engine. */
  readonly connectToNode: (signal: AbortSignal) => Promise<Duplex>;
  /** Opens a peer connection to the engine. */
  readonly connectAsPeer: () => Duplex;
  readonly dial: PeerDial;
  /**
   * Returns the ID of the leader that the member at `address` is in contact with, or 0. Rejects if it cannot be polled.
   */
  readonly pollLeader: (address: string, signal: AbortSignal) => Promise<bigint>;
}

/** An engine's view of its cluster. */
export interface NodeView {
  /** The ID is 0 and the address is empty if the engine knows no leader. */
  readonly leader: RaftPeer;
  readonly members: readonly RaftMember[];
}

/** Reads an engine's view over a client connection, and closes the connection. */
export async function readView(stream: Duplex, signal: AbortSignal): Promise<NodeView> {
  const engine = new NodeRequests(stream, signal);
  try {
    return { leader: await engine.leader(), members: await engine.members() };
  } finally {
    engine.close();
  }
}

/** Sends a Raft message to the local engine in the name of `peer`. */
export function injectMessage(peer: RaftPeer, { connectAsPeer }: LocalNode, message: Buffer): void {
  const engine = connectAsPeer();
  engine.on('error', () => engine.destroy());
  engine.end(Buffer.concat([preamble(peer), message]));
  engine.resume();
}
