/** What a leader knows about the nodes that replicate its log (docs/internals/replication.md). */
import type { Dial } from '../../values.js';
import type { ReplicationEntry } from '../../wire/index.js';
import { DqliteConnection, type FollowerProgress } from '../connection/connection.js';
import type { WaitOptions } from '../deadline.js';

export type { FollowerProgress };

/** If another voter fails, each write waits this long. That is about the duration of a failover. */
export const MAX_LAG_MS = 5_000;

/** Whether writes would continue if the quorum depended on this node. */
export function storesInTime(progress: Omit<ReplicationEntry, 'id' | 'missingBytes'>): boolean {
  return progress.hasStored && !progress.isLoadingSnapshot && progress.lagMs <= MAX_LAG_MS;
}

/**
 * The progress of each voter and stand-by, and of a spare that is being promoted. The list includes the leader, whose
 * own disk may be slow. The node responds from memory, even without a quorum.
 *
 * @returns `undefined` if the node at `address` is not the leader, or its build of libdqlite does not measure progress
 */
export async function readReplication(
  dial: Dial,
  address: string,
  wait: WaitOptions,
): Promise<readonly FollowerProgress[] | undefined> {
  const connection = await DqliteConnection.connect({ dial, address, ...wait });
  try {
    return await connection.replication(wait);
  } finally {
    connection.close();
  }
}
