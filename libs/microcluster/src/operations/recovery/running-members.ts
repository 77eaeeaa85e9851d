/** Checks that no member is running. A new Raft configuration alongside a live one would split the cluster. */
import path from 'node:path';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { readMemberCredentials } from '../../client/member-files.js';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { fetchSplitEvidence } from '../../cluster/peers/split-evidence.js';
import { isClientError } from '../../errors/client-error.js';
import { specificError } from '../../errors/specific-error.js';
import { readTrustFiles } from '../../state/trust/trust-files.js';
import type { DqliteMember } from './member-records.js';

/** The timeout for contacting the members, which are all contacted concurrently. */
export const CONTACT_TIMEOUT_MS = 10_000;

/**
 * Requests the server information of every member.
 *
 * @throws MicroclusterError `CONFLICT` if any member responds, even with an error
 */
export async function rejectRunningMembers(
  stateDir: string,
  members: readonly Pick<DqliteMember, 'name' | 'address'>[],
  signal?: AbortSignal,
  timeoutMs: number = CONTACT_TIMEOUT_MS,
): Promise<void> {
  const credentials = await readMemberCredentials(stateDir);
  const responders = await Promise.all(
    members.map(async ({ name, address }) => {
      const client = new MicroclusterClient({ address, ...credentials, timeoutMs });
      try {
        await client.serverInfo(signal === undefined ? {} : { signal });
        return name;
      } catch (error) {
        signal?.throwIfAborted();
        if (!isClientError(error, 'UNTRUSTED')) return isResponse(error) ? name : undefined;
        // The member may have rotated the cluster certificate without this one.
        const { member } = await fetchSplitEvidence(
          { address },
          anySignal(signal, timeLimit(timeoutMs)),
        );
        const { entries } = await readTrustFiles(path.join(stateDir, 'truststore'));
        return [...entries.values()].find(({ fingerprint }) => fingerprint === member)?.name;
      } finally {
        await client.close();
      }
    }),
  );
  const name = responders.find((responder) => responder !== undefined);
  if (name === undefined) return;
  const message = `Contacted cluster member at "${name}"; please shut down all cluster members`;
  throw specificError('DAEMON_RUNNING', message);
}

/** Whether a server with the cluster certificate accepted the request, regardless of the outcome. */
function isResponse(error: unknown): boolean {
  if (!isClientError(error)) return false;
  return error.code === 'REPLIED' || error.code === 'BAD_REPLY' || error.code === 'DISCONNECTED';
}
