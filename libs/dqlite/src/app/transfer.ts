/** Transfers leadership to another member while no client work is in flight. */
import { isDqliteError } from '../errors/index.js';
import { timeLimit } from '../time-limit.js';
import { sleep as pause } from '../timers.js';
import type { LeaderSession } from './leader-session.js';
import { askLeader, type MemberContext } from './member-context.js';
import { persist } from './persist.js';
import { decideTransfer, type MemberState } from './roles/index.js';

/** How long to wait for a promoted node to learn of its promotion, and the interval between polls. */
const VOTE_LIMIT_MS = 2_000;
const VOTE_POLL_MS = 20;

/**
 * If this node is the leader, transfers leadership to another member. Returns true if it is still the leader, because
 * no member could take over.
 */
export function giveUpLeadership(context: MemberContext, signal: AbortSignal): Promise<boolean> {
  return persist(signal, () =>
    askLeader(context, signal, async (session) => {
      if (session.address !== context.address) return false;
      const { members } = await session.states();
      const heirs = decideTransfer(members, context.id);
      return !(await transferLeadership(context, session, heirs, signal));
    }),
  );
}

/** Tries `candidates` in order, and returns whether one of them is now the leader. */
export async function transferLeadership(
  context: MemberContext,
  session: LeaderSession,
  heirs: readonly MemberState[],
  signal: AbortSignal,
): Promise<boolean> {
  const [first] = heirs;
  if (first === undefined) return false;
  await untilItVotes(context, first, signal);
  const goOn = await context.holdClients(signal);
  try {
    for (const { id, address } of heirs) {
      try {
        await session.transfer(id);
        context.emit({ type: 'leadership-transferred', address });
        return true;
      } catch (error) {
        if (!isDqliteError(error, 'MEMBERSHIP')) throw error;
      }
    }
    return false;
  } finally {
    await goOn();
  }
}

/**
 * Waits until a newly promoted node knows that it is a voter. Until then it ignores a leadership transfer, and the
 * attempt blocks all writes for an election timeout.
 */
async function untilItVotes(
  { prober }: MemberContext,
  heir: MemberState,
  signal: AbortSignal,
): Promise<void> {
  const limit = AbortSignal.any([signal, timeLimit(VOTE_LIMIT_MS)]);
  while (!limit.aborted && !(await prober.knowsItsVote(heir, limit))) {
    await pause(VOTE_POLL_MS, undefined, { signal: limit }).catch(() => undefined);
  }
}
