/**
 * Makes peers notice that their connections to a restarted node are dead.
 *
 * libdqlite only writes to the connections that it opens, and detects a dead one only by losing a message on it. If
 * that message is a vote, there is no leader until the next election, so a leadership transfer soon after a restart
 * takes 3 to 12 s. A node that has started therefore sends each peer a request that the peer rejects. Losing that
 * response is harmless.
 */
import { anySignal } from '../../any-signal.js';
import { timeLimit } from '../../time-limit.js';
import { sleep } from '../../timers.js';
import type { RaftMember } from '../node-requests.js';
import type { PeerDial } from '../peers/peer-dial.js';
import { preamble, stalePreVoteRequest, type RaftPeer } from './raft-messages.js';

/**
 * The delay after each request. The first response makes the peer's kernel notice that the connection is dead, and a
 * second makes libdqlite notice. A round trip of unknown length must pass between the two.
 */
const PAUSES_MS = [20, 100, 500, 100];
const DIAL_MS = 5_000;
/** A spare has a connection to this node only from an earlier role. Greeting all would cost a handshake for each pair. */
const MAX_GREETED_SPARES = 3;

/** The addresses of the other voters and stand-bys, and of a few spares, which may have been promoted meanwhile. */
export function peersToGreet(self: RaftPeer, members: readonly RaftMember[]): string[] {
  const others = members.filter(({ address }) => address !== self.address);
  const spares = others.filter(({ isSpare }) => isSpare).slice(0, MAX_GREETED_SPARES);
  return [...others.filter(({ isSpare }) => !isSpare), ...spares].map(({ address }) => address);
}

/** Greets all `peers` concurrently. Never rejects, because an unreachable peer has no connection to replace. */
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
  const { stream } = await dial(peer, anySignal(signal, timeLimit(DIAL_MS)));
  stream.on('error', () => stream.destroy());
  try {
    stream.write(preamble(self));
    for (const ms of PAUSES_MS) {
      if (stream.destroyed) return;
      stream.write(stalePreVoteRequest(self));
      await sleep(ms, { signal });
    }
  } finally {
    stream.destroy();
  }
}
