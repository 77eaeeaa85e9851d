/** Transfers leadership to another member while no client work is in flight. */
import { anySignal } from '../any-signal.js';
import { isDqliteError } from '../errors/index.js';
import { timeLimit } from '../time-limit.js';
import { sleep } from '../timers.js';
import type { NodeInfo } from '../values.js';
import { callLeader, type LeaderSession } from './leader-session.js';
import type { MemberContext } from './member-context.js';
import { retryTransient } from './retry-transient.js';
import { decideTransfer, type MemberState } from './roles/index.js';

/** How long to wait for a promoted node to learn of its promotion, and the interval between polls. */
const PROMOTION_WAIT_MS = 2_000;
const PROMOTION_POLL_MS = 20;

/**
 * If this node is the leader, transfers leadership to another member. Returns true if it is still the leader, because
 * no member could take over.
 */
export function stepDown(context: MemberContext, signal: AbortSignal): Promise<boolean> {
  return retryTransient(signal, () =>
    callLeader(context, signal, async (session) => {
      if (session.address !== context.address) return false;
      const { members } = await session.states(({ role }) => role === 'voter');
      const candidates = decideTransfer(members, context.id);
      return !(await transferLeadership(context, session, candidates, signal));
    }),
  );
}

/** The voter `id`, or without an id the best voter that is online. `undefined` if there is no such voter. */
export async function findSuccessor(
  session: LeaderSession,
  id: bigint | undefined,
): Promise<NodeInfo | undefined> {
  if (id !== undefined) {
    return (await session.view())?.members.find((it) => it.id === id && it.role === 'voter');
  }
  const { leader, members } = await session.states(
    ({ role, address }) => role === 'voter' && address !== session.address,
  );
  return decideTransfer(members, leader.id)[0];
}

/** Tries `candidates` in order, and returns whether one of them is now the leader. */
export async function transferLeadership(
  context: MemberContext,
  session: LeaderSession,
  candidates: readonly MemberState[],
  signal: AbortSignal,
): Promise<boolean> {
  const [first] = candidates;
  if (first === undefined) return false;
  await untilPromotionIsKnown(context, first, signal);
  const resumeClients = await context.holdClients(signal);
  try {
    for (const { id, address } of candidates) {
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
    await resumeClients();
  }
}

/**
 * Waits until a newly promoted node knows that it is a voter. Until then it ignores a leadership transfer, and the
 * attempt blocks all writes for an election timeout.
 */
export async function untilPromotionIsKnown(
  { prober }: MemberContext,
  successor: NodeInfo,
  signal: AbortSignal,
): Promise<void> {
  const timeout = anySignal(signal, timeLimit(PROMOTION_WAIT_MS));
  while (!timeout.aborted && !(await prober.knowsItIsVoter(successor, timeout))) {
    await sleep(PROMOTION_POLL_MS, { signal: timeout }).catch(() => undefined);
  }
}
