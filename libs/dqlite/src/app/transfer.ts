/** Moves leadership to another member, in a moment in which nobody needs the leader. */
import { isDqliteError } from '../errors/index.js';
import { timeLimit } from '../time-limit.js';
import { sleep as pause } from '../timers.js';
import type { LeaderSession } from './leader-session.js';
import { askLeader, type MemberContext } from './member-context.js';
import { persist } from './persist.js';
import { decideTransfer, type MemberState } from './roles/index.js';

/** Longest wait for the news of a promotion to get to the promoted node, and the pause between two questions. */
const VOTE_LIMIT_MS = 2_000;
const VOTE_POLL_MS = 20;

/** Transfers leadership to another member where this one has it; returns whether it has it still, as nobody can take it. */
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

/** Tries `heirs` in turn; returns whether one of them leads now. */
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
 * Waits until a node that has just been promoted has heard of it. Before, it takes no leadership, and the attempt costs an
 * election timeout in which nobody can write.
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
