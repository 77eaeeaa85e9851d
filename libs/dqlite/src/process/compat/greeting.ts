/**
 * Makes the others notice that their connections to a node that has started again are dead.
 *
 * libdqlite only writes to the connections that it opens, and finds out that one has ended when a message gets lost on it.
 * Where that is a vote, nobody leads until the next election: a transfer of leadership soon after a restart took 3 to 12 s.
 * So a node that has started asks everybody for something that they refuse, with an answer that may get lost.
 */
import { timeLimit } from '../../time-limit.js';
import { sleep as pause } from '../../timers.js';
import type { PeerDial } from '../peers/peer-dialer.js';
import { introduction, refusedVote, type RaftPeer } from './raft-messages.js';

/**
 * Pauses after each of the questions, milliseconds. The first answer makes the other kernel learn that the connection is gone,
 * the second one libdqlite; in between is the way there and back, whatever it takes.
 */
const PAUSES_MS = [20, 100, 500, 100];
const DIAL_MS = 5_000;

/** Greets the nodes at `peers`, all at once. Never rejects: who cannot be reached has no connection either. */
export async function greet(
  self: RaftPeer,
  peers: readonly string[],
  dial: PeerDial,
  signal: AbortSignal,
): Promise<void> {
  await Promise.allSettled(peers.map((peer) => greetOne(self, peer, dial, signal)));
}

async function greetOne(
  self: RaftPeer,
  peer: string,
  dial: PeerDial,
  signal: AbortSignal,
): Promise<void> {
  const { stream } = await dial(peer, AbortSignal.any([signal, timeLimit(DIAL_MS)]));
  stream.on('error', () => stream.destroy());
  try {
    stream.write(introduction(self));
    for (const ms of PAUSES_MS) {
      if (stream.destroyed) return;
      stream.write(refusedVote(self));
      await pause(ms, undefined, { signal });
    }
  } finally {
    stream.destroy();
  }
}
