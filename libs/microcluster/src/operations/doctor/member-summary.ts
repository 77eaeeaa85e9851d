/** A member's summary: the few values that show whether its last report is still valid. It needs no leader. */
import { storesInTime, type FollowerProgress } from '@microcluster/dqlite/internal';
import { z } from 'zod';
import type { RequestOptions } from '../../client/exchange.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { isGoPeer } from '../../client/peer-kind.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import { parseValue } from '../../protocol/parse-body.js';
import { laggingNodeSchema, type LaggingNode } from '../../protocol/lagging-node.js';

/** Go members respond with 404. */
export const SUMMARY_PATH = '/core/internal/presence';

export const memberSummarySchema = z.object({
  version: z.string(),
  database_open: z.boolean(),
  database_status: z.string(),
  /** Whether the member's database node responds and its disk works, so that it can vote. */
  node_responds: z.boolean(),
  /** The address of the leader that the node follows; empty if there is none. */
  leader: z.string(),
  /** Only a leader with the pinned engine has this field. */
  lagging: z.array(laggingNodeSchema).optional(),
  /** Absent if the member has no virtual address. */
  holds_virtual_address: z.boolean().optional(),
  /** The cluster hooks that are running. Absent if there are none. */
  running_hooks: z.array(z.string()).optional(),
});
export type MemberSummary = z.output<typeof memberSummarySchema>;

/** The summary without the sizes of the lags, which change all the time. */
export function stableSummary(summary: MemberSummary | undefined): object | undefined {
  return summary && { ...summary, lagging: summary.lagging?.map(({ address }) => address) };
}

/** Never rejects. */
export async function askLocalNode(
  runtime: Pick<MemberRuntime, 'opened'>,
  signal: AbortSignal,
): Promise<Pick<MemberSummary, 'node_responds' | 'leader' | 'lagging'>> {
  try {
    const { opened } = runtime;
    const [leader = '', followers] = await Promise.all([
      opened.knownLeader(signal),
      opened.replication(signal),
    ]);
    return {
      node_responds: opened.node?.storage.failure === undefined,
      leader,
      ...(followers && { lagging: laggingAmong(followers) }),
    };
  } catch {
    return { node_responds: false, leader: '' };
  }
}

function laggingAmong(followers: readonly FollowerProgress[]): LaggingNode[] {
  return followers
    .filter((follower) => !storesInTime(follower))
    .map(({ address, role, lagMs, missingBytes, isLoadingSnapshot }) => ({
      address,
      role,
      lag_ms: lagMs,
      missing_bytes: missingBytes,
      loading_snapshot: isLoadingSnapshot,
    }));
}

/** Asks the leader over the pooled connection. The result is empty if its engine does not measure the lag. */
export async function fetchLagging(
  peers: Pick<Peers, 'with'>,
  leader: string,
  signal: AbortSignal,
): Promise<LaggingNode[]> {
  return (await peers.with(leader, (client) => fetchSummary(client, { signal }))).lagging ?? [];
}

/** Requests a member's summary. For a Go member, it is derived from `GET /core/1.0`. */
export async function fetchSummary(
  client: MicroclusterClient,
  options: RequestOptions,
): Promise<MemberSummary> {
  try {
    const body = await client.request('GET', SUMMARY_PATH, options);
    return parseValue(memberSummarySchema, body, 'MemberSummary');
  } catch (error) {
    if (!isGoPeer(error)) throw error;
  }
  const { version, ready } = await client.serverInfo(options);
  return {
    version,
    database_open: ready,
    database_status: ready ? 'Database is online' : 'Database is not open',
    node_responds: ready,
    leader: '',
  };
}
