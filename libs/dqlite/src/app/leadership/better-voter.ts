/** Finds a voter that ranks above the leader, and can take over at once. */
import { anySignal } from '../../any-signal.js';
import type { IdleConnections } from '../../client/leader/idle-connections.js';
import { PositionPoll } from '../../client/local/position-poll.js';
import { timeLimit } from '../../time-limit.js';
import { sleep } from '../../timers.js';
import { untilAbort } from '../../until-abort.js';
import type { NodeInfo } from '../../values.js';
import type { MemberContext } from '../member-context.js';
import type { MemberState } from '../roles/index.js';

/** Once one voter qualifies, the others get this long. The probe of a failed leader would take several seconds. */
const GRACE_MS = 500;
/** A follower learns of a commit with the next heartbeat, so it gets this many polls to reach a position. */
const POLLS = 10;
const POLL_INTERVAL_MS = 100;

/** @param selectBetter returns those of the given voters that rank above the leader, best first */
export async function findBetterVoter(
  { address, dial, prober }: MemberContext,
  voters: readonly NodeInfo[],
  selectBetter: (voters: readonly MemberState[]) => readonly MemberState[],
  connections: IdleConnections,
  signal: AbortSignal,
): Promise<MemberState | undefined> {
  const poll = new PositionPoll(dial, () => voters);
  const ended = new AbortController();
  const qualified: MemberState[] = [];
  const checks = voters.map(async (voter) => {
    const timeout = anySignal(signal, ended.signal);
    const [state] = selectBetter(await prober.probe([voter], timeout, connections));
    if (state === undefined) throw new Error('Is no better');
    await untilCaughtUp(poll, address, state, timeout);
    qualified.push(state);
  });
  try {
    await Promise.any(checks).catch(() => undefined);
    await untilAbort(Promise.allSettled(checks), anySignal(signal, timeLimit(GRACE_MS)));
    signal.throwIfAborted();
    return selectBetter(qualified)[0];
  } finally {
    ended.abort();
    poll.close();
  }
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
