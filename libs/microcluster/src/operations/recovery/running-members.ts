/** Makes sure that no member of the cluster is running: a new Raft configuration beside a living one splits the cluster. */
import { readMemberCredentials } from '../../client/member-files.js';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { isClientError } from '../../errors/client-error.js';
import { specificError } from '../../errors/specific-error.js';
import type { DqliteMember } from './member-records.js';

/** How long all members together are asked, milliseconds. */
export const CONTACT_TIMEOUT_MS = 10_000;

/**
 * Asks every member who it is.
 *
 * @throws MicroclusterError `CONFLICT` when one answers, whatever it says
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
        return isResponse(error) ? name : undefined;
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

/** Somebody with the cluster's certificate took the question; what became of it does not matter. */
function isResponse(error: unknown): boolean {
  if (!isClientError(error)) return false;
  return error.code === 'REPLIED' || error.code === 'BAD_REPLY' || error.code === 'DISCONNECTED';
}
