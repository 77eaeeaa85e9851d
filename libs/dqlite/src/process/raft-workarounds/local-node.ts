/** The node in this process, as the Raft workarounds see it. */
import type { Duplex } from 'node:stream';
import { NodeRequests, type RaftMember } from '../node-requests.js';
import type { PeerDial } from '../peers/peer-dial.js';
import { preamble, type RaftPeer } from './raft-messages.js';

export interface LocalNode extends RaftPeer {
  readonly directory: string;
  /** Opens a client connection to the node. */
  readonly connectToNode: (signal: AbortSignal) => Promise<Duplex>;
  /** Opens a peer connection to the node. */
  readonly connectAsPeer: () => Duplex;
  readonly dial: PeerDial;
  /**
   * Returns the ID of the leader that the member at `address` is in contact with, or 0. Rejects if it cannot be polled.
   */
  readonly pollLeader: (address: string, signal: AbortSignal) => Promise<bigint>;
}

/** A node's view of its cluster. */
export interface NodeView {
  /** The ID is 0 and the address is empty if the node knows no leader. */
  readonly leader: RaftPeer;
  readonly members: readonly RaftMember[];
}

/** Reads a node's view over a client connection, and closes the connection. */
export async function readView(stream: Duplex, signal: AbortSignal): Promise<NodeView> {
  const connection = new NodeRequests(stream, signal);
  try {
    return { leader: await connection.leader(), members: await connection.members() };
  } finally {
    connection.close();
  }
}

/** Sends a Raft message to the local node in the name of `peer`. */
export function injectMessage(peer: RaftPeer, { connectAsPeer }: LocalNode, message: Buffer): void {
  const connection = connectAsPeer();
  connection.on('error', () => connection.destroy());
  connection.end(Buffer.concat([preamble(peer), message]));
  connection.resume();
}
