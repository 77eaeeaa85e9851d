/** The node of this process, as those see it who look after its elections. */
import type { Duplex } from 'node:stream';
import { EngineRequests, type EngineMember } from '../engine-requests.js';
import type { PeerDial } from '../peers/peer-dialer.js';
import { introduction, type RaftPeer } from './raft-messages.js';

export interface OwnNode extends RaftPeer {
  readonly directory: string;
  /** A connection to its engine for a client. */
  readonly openEngine: (signal: AbortSignal) => Promise<Duplex>;
  /** A connection to its engine for a peer. */
  readonly openEngineForPeer: () => Duplex;
  readonly dial: PeerDial;
  /** The number of the node that the member at an address hears leading; 0 for none. Rejects where it cannot be asked. */
  readonly askForLeader: (address: string, signal: AbortSignal) => Promise<bigint>;
}

/** What an engine says about its cluster. */
export interface EngineView {
  /** 0 and empty when it knows none. */
  readonly leader: RaftPeer;
  readonly members: readonly EngineMember[];
}

/** Asks an engine over a connection for a client, which it closes. */
export async function viewOf(stream: Duplex, signal: AbortSignal): Promise<EngineView> {
  const engine = new EngineRequests(stream, signal);
  try {
    return { leader: await engine.leader(), members: await engine.members() };
  } finally {
    engine.close();
  }
}

/** Tells the own engine something as `peer` would. */
export function tellAs(peer: RaftPeer, { openEngineForPeer }: OwnNode, message: Buffer): void {
  const engine = openEngineForPeer();
  engine.on('error', () => engine.destroy());
  engine.end(Buffer.concat([introduction(peer), message]));
  engine.resume();
}
