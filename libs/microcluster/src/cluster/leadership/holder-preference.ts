/** Prefers the holder of the virtual address as the leader, because its requests then need no network hop. */
import type { NodeInfo } from '@microcluster/dqlite';
import type { LeaderPreference } from '@microcluster/dqlite/internal';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { isGoPeer } from '../../client/peer-kind.js';
import { sameAddress } from '../../protocol/address.js';
import {
  LEADERSHIP_PATH,
  leadershipStatusSchema,
  type LeadershipAction,
  type LeadershipStatus,
} from '../../protocol/leadership.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { PeerAnswer, Peers } from '../peers/peers.js';

const STATUS_TIMEOUT_MS = 2_000;
/** Longer than a member waits for its reads to end. */
const ACTION_TIMEOUT_MS = 3_000;

type Answer = PeerAnswer<LeadershipStatus>;

export class HolderPreference implements LeaderPreference {
  constructor(
    private readonly peers: Pick<Peers, 'others' | 'callEach' | 'with'>,
    readonly isOwn: () => boolean,
  ) {}

  async find(voters: readonly NodeInfo[], signal: AbortSignal): Promise<string | undefined> {
    const claims = await Promise.all(
      voters.map(({ address }) =>
        this.peers.with(address, (client) => readStatus(client, signal)).catch(() => undefined),
      ),
    );
    const holders = voters.filter((_, at) => claims[at]?.holds_virtual_address === true);
    return holders.length === 1 ? holders[0]?.address : undefined;
  }

  async whileOthersPause(
    successor: string,
    transfer: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { peers } = this;
    // Ask first, so that no member stays paused during the timeout of one that is offline.
    const answers = await peers.callEach(peers.others(), (client) => readStatus(client, signal));
    const objections = answers.flatMap((answer) => objectionOf(answer, successor) ?? []);
    if (objections.length > 0) throw new Error(objections.join('; '));
    const online = answers.filter((it) => 'answer' in it).map(({ member }) => member);
    signal.throwIfAborted();
    try {
      for (const paused of await this.send(online, 'pause')) {
        if (!('error' in paused)) continue;
        throw new Error(`The reads of ${paused.member.name} did not end`, { cause: paused.error });
      }
      await transfer();
    } finally {
      await this.send(online, 'resume');
    }
  }

  private send(
    members: readonly TrustedMember[],
    action: LeadershipAction,
  ): Promise<PeerAnswer<unknown>[]> {
    return this.peers.callEach(members, (client) => sendAction(client, action), { atOnce: true });
  }
}

/** Why this member's response postpones the transfer, if it does. */
export function objectionOf(response: Answer, successor: string): string | undefined {
  const { name, address } = response.member;
  if ('error' in response && isGoPeer(response.error)) {
    return `${name} is a Go member, and cannot pause its reads`;
  }
  const status = 'answer' in response ? response.answer : undefined;
  const isHolder = status?.holds_virtual_address === true;
  if (isHolder !== sameAddress(address, successor)) {
    return `${name} ${isHolder ? 'also' : 'no longer'} holds the virtual address`;
  }
  return status?.is_busy === true ? `A long query or transaction is running on ${name}` : undefined;
}

export function sendAction(client: MicroclusterClient, action: LeadershipAction): Promise<unknown> {
  return client.request('POST', LEADERSHIP_PATH, {
    body: { action },
    timeoutMs: ACTION_TIMEOUT_MS,
  });
}

async function readStatus(
  client: MicroclusterClient,
  signal: AbortSignal,
): Promise<LeadershipStatus> {
  const options = { signal, timeoutMs: STATUS_TIMEOUT_MS };
  return leadershipStatusSchema.parse(await client.request('GET', LEADERSHIP_PATH, options));
}
