/** While this member reconnects to its cluster, detects whether the peers reject it because it was removed. */
import { randomInt } from 'node:crypto';
import { scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { sleep } from '@microcluster/dqlite/internal/timers';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { isClientError } from '../../errors/client-error.js';
import { canonicalAddress } from '../../protocol/address.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { Peers } from '../peers/peers.js';
import { isRejectedBy, type PeerVerdict } from './detect-removal.js';
import {
  provesRemoval,
  REMOVAL_EVIDENCE_PATH,
  removalEvidenceSchema,
  type RemovalProofDeps,
} from './removal-evidence.js';

/**
 * This many consecutive checks must agree, because trust may be changing. The pause between them is in milliseconds.
 */
const REQUIRED_CHECKS = 3;
const PAUSE = 2_000;

export interface RejectionWatchDeps extends RemovalProofDeps {
  readonly peers: Pick<Peers, 'others' | 'callEach'>;
}

/**
 * Resolves once it is certain that this member was removed. Rejects if `signal` aborts.
 *
 * All members may be starting at once, so a check asks one peer, and the others only if that peer rejects this member.
 */
export async function untilRejected(deps: RejectionWatchDeps, signal: AbortSignal): Promise<void> {
  const { peers } = deps;
  let turn = randomInt(peers.others().length + 1);
  for (let agreed = 0; agreed < REQUIRED_CHECKS;) {
    const pauseMs = agreed === 0 ? scaledMs(PAUSE, 300, peers.others().length) : PAUSE;
    await sleep(pauseMs, { signal });
    const asked = peers.others().filter((_, at, all) => at === turn % all.length);
    const [verdict] = await verdictsOf(deps, asked, signal);
    if (verdict === 'unclear') turn += 1;
    agreed = verdict === 'rejects' && (await isRemoved(deps, signal)) ? agreed + 1 : 0;
  }
}

/**
 * Probes every known member once. A rejection alone proves nothing, because a wrong clock or a damaged trust store
 * causes it too. A peer must therefore confirm the removal from the member table, and none may contradict it.
 */
async function isRemoved(deps: RejectionWatchDeps, signal: AbortSignal): Promise<boolean> {
  const { peers, args } = deps;
  const others = peers.others();
  const verdicts = await verdictsOf(deps, others, signal);
  if (!isRejectedBy(verdicts)) return false;
  const responders = others.filter((_, at) => verdicts[at] === 'rejects');
  const options = { signal, timeoutMs: args.timeouts.probe };
  const replies = await peers.callEach(responders, async (client, member) => {
    try {
      return removalEvidenceSchema.parse(
        await client.request('GET', REMOVAL_EVIDENCE_PATH, options),
      );
    } catch (error) {
      if (!isClientError(error, 'UNTRUSTED')) throw error;
      return { removed: await provesRemoval(deps, member, signal) };
    }
  });
  const evidence = replies.flatMap((reply) => ('answer' in reply ? [reply.answer] : []));
  return evidence.length > 0 && evidence.every(({ removed }) => removed);
}

/** Whether any known member accepts this one now. */
export async function isAccepted(deps: RejectionWatchDeps, signal: AbortSignal): Promise<boolean> {
  return (await verdictsOf(deps, deps.peers.others(), signal)).includes('accepts');
}

async function verdictsOf(
  deps: RejectionWatchDeps,
  members: readonly TrustedMember[],
  signal: AbortSignal,
): Promise<PeerVerdict[]> {
  const replies = await deps.peers.callEach(members, (client, member) =>
    verdictOf(deps, client, member, signal),
  );
  return replies.map((reply) => ('answer' in reply ? reply.answer : 'unclear'));
}

async function verdictOf(
  deps: RejectionWatchDeps,
  client: MicroclusterClient,
  member: TrustedMember,
  signal: AbortSignal,
): Promise<PeerVerdict> {
  const options = { signal, timeoutMs: deps.args.timeouts.probe };
  try {
    await client.ready(options);
    return 'accepts';
  } catch (error) {
    if (isClientError(error, 'UNTRUSTED')) {
      return (await provesRemoval(deps, member, signal)) ? 'rejects' : 'unclear';
    }
    if (!isClientError(error, 'REPLIED') || error.status !== 403) return 'unclear';
  }
  // A member that has moved rejects every client that uses its old address.
  const info = await client.serverInfo(options);
  const isKnown =
    info.name === member.name &&
    canonicalAddress(info.address) === canonicalAddress(member.address);
  return isKnown ? 'rejects' : 'unclear';
}
