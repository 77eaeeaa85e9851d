/** Transfers leadership away from a witness, which wins an election if its log is the newest. */
import { PositionPoll } from '../client/local/position-poll.js';
import { anySignal } from '../any-signal.js';
import { timeLimit } from '../time-limit.js';
import { sleep } from '../timers.js';
import type { Dial } from '../values.js';
import { callLeader } from './leader-session.js';
import { considersItselfLeader } from './local-node.js';
import type { MemberContext } from './member-context.js';
import type { BackgroundLoop } from '../background-loop.js';
import { decideTransfer, WITNESS_WEIGHT, type MemberState } from './roles/index.js';
import { transferLeadership } from './transfer.js';

/** How often a witness checks whether it is the leader. */
const CHECK_INTERVAL_MS = 500;
/** The delay after a failed transfer, which blocks writes for up to an election timeout. */
const RETRY_MS = 5_000;
const ROUND_TIMEOUT_MS = 30_000;
/** A follower learns of a commit with the next heartbeat, so it gets this many polls to reach a position. */
const POLLS = 10;
const POLL_INTERVAL_MS = 100;

/**
 * Checks once, and returns the milliseconds until the next check.
 *
 * @param roles the loop that adjusts roles. It keeps running until a voter has caught up, because it may have to
 * promote that voter.
 */
export async function resignAsWitness(
  context: MemberContext,
  dial: Dial,
  roles: Pick<BackgroundLoop, 'pause'>,
  stop: AbortSignal,
): Promise<number> {
  const { id, address } = context;
  if (!(await considersItselfLeader(dial, address, id, stop))) return CHECK_INTERVAL_MS;
  const signal = anySignal(stop, timeLimit(ROUND_TIMEOUT_MS));
  return callLeader(context, signal, async (session) => {
    const view = await session.view();
    if (view?.leader.id !== id) return CHECK_INTERVAL_MS;
    const poll = new PositionPoll(dial, () => view.members);
    const found = new AbortController();
    // Each voter is checked by itself, so that the probe of the failed leader does not delay the others.
    const checks = view.members
      .filter((member) => member.role === 'voter' && member.id !== id)
      .map(async (voter) => {
        const timeout = anySignal(signal, found.signal);
        const [state] = decideTransfer(await context.prober.probe([voter], timeout), id);
        if (state === undefined || state.weight === WITNESS_WEIGHT) throw new Error('Cannot lead');
        await untilCaughtUp(poll, address, state, timeout);
        return state;
      });
    const successor = await Promise.any(checks).catch(() => undefined);
    found.abort();
    poll.close();
    if (successor === undefined) return CHECK_INTERVAL_MS;
    const resume = await roles.pause();
    try {
      const isDone = await transferLeadership(context, session, [successor], signal);
      return isDone ? CHECK_INTERVAL_MS : RETRY_MS;
    } finally {
      resume();
    }
  });
}

/**
 * Resolves once `voter` has applied what the leader has applied now, because Raft blocks writes while a successor
 * catches up. Rejects if that takes long. A build of libdqlite that reports no position counts as caught up.
 */
async function untilCaughtUp(
  poll: PositionPoll,
  leader: string,
  voter: MemberState,
  signal: AbortSignal,
): Promise<void> {
  const required = (await poll.ask(leader))?.position?.index ?? 0;
  for (let polls = 0; polls < POLLS; polls += 1) {
    const report = await poll.ask(voter.address);
    if (report !== undefined && (report.position?.index ?? required) >= required) return;
    await sleep(POLL_INTERVAL_MS, { signal });
  }
  throw new Error('Has not caught up');
}
