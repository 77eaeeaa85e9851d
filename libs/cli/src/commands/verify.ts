/** `microctl database verify`: checks the members' files, and compares their copies. */
import { verificationReplySchema } from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { parseResponse, requestCurrent } from '../connection.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** Prints a line for each member. @returns the exit code: 0 if all are `ok`, and otherwise 2, as for the doctor */
export async function verify(settings: Settings): Promise<number> {
  const response = await withProgress(settings, 'Verifying the database', () =>
    requestCurrent(settings, 'POST', '/core/1.0/database/verify'),
  );
  const { members } = parseResponse(verificationReplySchema, 'the verification', response);
  for (const { name, status, detail } of members) {
    settings.terminal.out(`${visible(name)}: ${status} (${visible(detail)})\n`);
  }
  return members.every(({ status }) => status === 'ok') ? 0 : 2;
}
