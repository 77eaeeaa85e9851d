/** Transfers this node's role and leadership to other members before it stops. */
import { anySignal } from '../any-signal.js';
import { DqliteError, isDqliteError } from '../errors/index.js';
import { timeLimit } from '../time-limit.js';
import { sleep } from '../timers.js';
import { callLeader, retryTransient, type LeaderSession } from './leader-session.js';
import { storeMembers, takeStep, type MemberContext } from './member-context.js';
import {
  decideSuccession,
  LEAVING_WEIGHT,
  mayRetire,
  quorumOf,
  type MemberState,
} from './roles/index.js';
import { stepDown } from './transfer.js';

/** Timeout for setting the local node's weight. */
const WEIGHT_TIMEOUT_MS = 1_000;
/** The interval between probes of the node that is being promoted. */
const PROBE_INTERVAL_MS = 250;
/** The leader tries the candidates in order, so it rarely gets beyond the first few of a large cluster's spares. */
const WATCHED_CANDIDATES = 4;
/** How many checks of the quorum in a row must agree, because a node may only be restarting. */
const QUORUM_CHECKS = 2;
const QUORUM_INTERVAL_MS = 500;

/**
 * Promotes a successor, transfers leadership, and demotes this node, as far as other members can take over. A node that
 * has no replacement keeps its role.
 *
 * The node first marks itself as leaving, so that members that hand over at the same time do not choose it. If the
 * cluster loses its quorum, the handover fails early instead of waiting for its timeout.
 *
 * @param signal - aborts the handover. Every intermediate step leaves the cluster in a working state.
 * @throws DqliteError `NO_LEADER` if no leader can be elected anymore
 */
export async function handOver(context: MemberContext, signal: AbortSignal): Promise<void> {
  await tryDeclareWeight(context, LEAVING_WEIGHT, signal);
  const watching = new AbortController();
  const quorumLost = new AbortController();
  const watched = untilQuorumLost(context, anySignal(signal, watching.signal)).then(
    (reason) => quorumLost.abort(reason),
    // The handover finished first.
    () => undefined,
  );
  try {
    await transferRoles(context, anySignal(signal, quorumLost.signal));
  } catch (error) {
    await tryDeclareWeight(context, context.options.weight);
    quorumLost.signal.throwIfAborted();
    throw error;
  } finally {
    watching.abort();
    await watched;
  }
}

/**
 * Resolves with a `NO_LEADER` error once fewer than a quorum of the voters respond. The voters come from this node's
 * own log, because a promotion counts as soon as it is in the log, even if the promoted node never confirmed it.
 *
 * @param signal - stops the watch, which then rejects
 */
async function untilQuorumLost(context: MemberContext, signal: AbortSignal): Promise<DqliteError> {
  const { address, prober } = context;
  for (let agreed = 0; ;) {
    await sleep(QUORUM_INTERVAL_MS, { signal });
    const members = (await prober.membersKnownTo(address, signal)) ?? context.members;
    const voters = members.filter(({ role }) => role === 'voter');
    const online = (await prober.probe(voters, signal)).filter((voter) => voter.online).length;
    agreed = online < quorumOf(voters.length) ? agreed + 1 : 0;
    if (agreed < QUORUM_CHECKS) continue;
    const servers = voters.map((voter) => voter.address).join(', ') || 'no servers';
    const reason = `only ${online} of ${voters.length} voters respond, which is not a quorum`;
    return new DqliteError('NO_LEADER', { servers, reason });
  }
}

async function transferRoles(context: MemberContext, signal: AbortSignal): Promise<void> {
  const isReplaced = await retryTransient(signal, () =>
    callLeader(context, signal, (session) => promoteSuccessor(context, session, signal)),
  );
  // If no other member can take over, this node remains the leader until it stops.
  await stepDown(context, signal);
  if (!isReplaced) return;
  await retryTransient(signal, () =>
    callLeader(context, signal, (session) => retire(context, session)),
  );
}

async function promoteSuccessor(
  context: MemberContext,
  session: LeaderSession,
  signal: AbortSignal,
): Promise<boolean> {
  // A spare has no successor, and need not probe the other members.
  const self = (await session.view())?.members.find(({ id }) => id === context.id);
  if (self?.role === 'spare') return false;
  const promotion = new AbortController();
  try {
    for (;;) {
      const { members, leader } = await session.states();
      const step = decideSuccession(members, context.id, leader.id);
      if (step === undefined) return false;
      const watch = anySignal(signal, promotion.signal);
      const isDone = await Promise.race([
        takeStep(context, session, step).then(() => true),
        untilCandidateStops(context, step.candidates, watch).then(() => false),
      ]);
      if (!isDone) return false;
      await refreshMembers(context, session);
      if (step.role !== 'spare') return true;
    }
  } catch (error) {
    // No candidate could be promoted. The node keeps its role, but can still transfer leadership.
    if (isDqliteError(error, 'MEMBERSHIP')) return false;
    throw error;
  } finally {
    promotion.abort();
  }
}

/**
 * Resolves when a candidate goes offline. The leader would otherwise wait 30 s for the promotion of a node that has
 * stopped.
 */
async function untilCandidateStops(
  { prober }: MemberContext,
  candidates: readonly MemberState[],
  signal: AbortSignal,
): Promise<void> {
  for (let areOnline = true; areOnline;) {
    await sleep(PROBE_INTERVAL_MS, { signal });
    areOnline = (await prober.probe(candidates.slice(0, WATCHED_CANDIDATES), signal)).every(
      ({ online }) => online,
    );
  }
}

/** Refreshes the cached voters, which the quorum check uses while this node looks for the next leader. Best effort. */
async function refreshMembers(context: MemberContext, session: LeaderSession): Promise<void> {
  try {
    const view = await session.view();
    if (view !== undefined) await storeMembers(context, view.members);
  } catch {
    // The promotion has succeeded, so this failure must not cause a retry.
  }
}

/**
 * Best effort, because the weight is only a hint for other members, and an unresponsive node has nothing to hand over.
 */
async function tryDeclareWeight(
  context: MemberContext,
  weight: bigint,
  signal?: AbortSignal,
): Promise<void> {
  await context.weight
    .set(weight, anySignal(timeLimit(WEIGHT_TIMEOUT_MS), signal))
    .catch(() => undefined);
}

async function retire(context: MemberContext, session: LeaderSession): Promise<void> {
  const { members, leader } = await session.states(({ role }) => role !== 'spare');
  const self = members.find(({ id }) => id === context.id);
  if (self === undefined || !mayRetire(members, self.id, leader.id)) return;
  await takeStep(context, session, { role: 'spare', candidates: [self], reason: 'it stops' });
}
