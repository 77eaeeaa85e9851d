/** `microctl cluster transfer-leadership`: makes another voter the leader. */
import { leaderReplySchema } from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { parseResponse, requestCurrent } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** Prints the name of the new leader. Without `member`, the daemon chooses one. */
export async function transferLeadership(
  settings: Settings,
  member: string | undefined,
): Promise<void> {
  const body = member === undefined ? {} : { member };
  const response = await withProgress(settings, 'Transferring leadership', () =>
    requestCurrent(settings, 'POST', '/core/1.0/leader', { body }),
  );
  const { leader } = parseResponse(leaderReplySchema, 'the transfer', response);
  settings.terminal.out(`${visible(leader)} is now the leader\n`);
}
