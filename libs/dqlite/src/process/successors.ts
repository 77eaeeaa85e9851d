/** Finds the voters to which a leader with a hung application can transfer leadership. */
import { timeLimit } from '../time-limit.js';
import { readView } from './compat/local-node.js';
import type { PeerDial } from './compat/peer-connection.js';
import type { EngineMember } from './engine-requests.js';

/** How long a voter has to accept a connection and respond. */
const PROBE_MS = 2_000;

/**
 * Yields the voters that respond on a new connection, in the order in which they follow `leader` in the configuration.
 *
 * In `tunnel` mode, a member with a hung application accepts no connection, so it is skipped. On the other transports it
 * responds, and then passes leadership on in the same direction. libdqlite's own choice always starts at the first
 * voter, so two hung members would choose each other forever.
 */
export async function* successorsOf(
  leader: string,
  members: readonly EngineMember[],
  dial: PeerDial,
): AsyncGenerator<EngineMember> {
  const position = members.findIndex(({ address }) => address === leader);
  const others = [...members.slice(position + 1), ...members.slice(0, position)];
  const probes = others
    .filter(({ isVoter }) => isVoter)
    .map((voter) => ({ voter, hasResponded: responds(voter.address, dial) }));
  for (const { voter, hasResponded } of probes) {
    if (await hasResponded) yield voter;
  }
}

async function responds(address: string, dial: PeerDial): Promise<boolean> {
  const signal = timeLimit(PROBE_MS);
  try {
    await readView((await dial(address, signal)).stream, signal);
    return true;
  } catch {
    return false;
  }
}
