/** Finds the voters to which a leader with a hung application can transfer leadership. */
import { RANK, rankOf } from '../app/roles/leader-rank.js';
import { timeLimit } from '../time-limit.js';
import type { PeerDial } from './peers/peer-dial.js';
import { NodeRequests, type RaftMember } from './node-requests.js';

/** How long a voter has to accept a connection and respond. */
const PROBE_MS = 2_000;

/**
 * Yields the voters that respond on a new connection, in the order in which they follow `leader` in the configuration. Witnesses
 * come after the fit machines, and unfit voters come last.
 *
 * In `tunnel` mode, a member with a hung application accepts no connection, so it is skipped. On the other transports it
 * responds, and then passes leadership on in the same direction. libdqlite's own choice always starts at the first
 * voter, so two hung members would choose each other forever.
 */
export async function* successorsOf(
  leader: string,
  members: readonly RaftMember[],
  dial: PeerDial,
): AsyncGenerator<RaftMember> {
  const position = members.findIndex(({ address }) => address === leader);
  const others = [...members.slice(position + 1), ...members.slice(0, position)];
  const probes = others
    .filter(({ isVoter }) => isVoter)
    .map((voter) => ({ voter, probe: weightOf(voter.address, dial) }));
  const unsuited: { voter: RaftMember; weight: bigint }[] = [];
  for (const { voter, probe } of probes) {
    const weight = await probe;
    if (weight === undefined) continue;
    if (rankOf({ address: voter.address, weight }) === RANK.fit) yield voter;
    else unsuited.push({ voter, weight });
  }
  yield* unsuited.toSorted((a, b) => Number(a.weight - b.weight)).map(({ voter }) => voter);
}

/** Returns `undefined` if the node does not respond. */
async function weightOf(address: string, dial: PeerDial): Promise<bigint | undefined> {
  const signal = timeLimit(PROBE_MS);
  try {
    const connection = new NodeRequests((await dial(address, signal)).stream, signal);
    return await connection.weight().finally(() => connection.close());
  } catch {
    return undefined;
  }
}
