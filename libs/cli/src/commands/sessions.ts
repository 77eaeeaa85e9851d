/** `microctl sessions`: lists and ends console sessions. */
import { z } from 'zod';
import { parseResponse, withCurrentDaemon } from '../connection.js';
import { assertFormat, render } from '../output/render.js';
import type { Settings } from '../settings.js';
import { recordPath, timeCell } from './access.js';

const PATH = '/core/1.0/sessions';

const sessionSchema = z.object({
  id: z.string(),
  name: z.string(),
  granted: z.array(z.string()),
  member: z.string().nullable(),
  expires_at: z.string().nullable(),
});
const revocationSchema = z.object({ replicated: z.boolean() });

const NOT_REPLICATED =
  'Warning: the database is unavailable. The session has ended on this member, but a member that is cut off accepts it until it reconnects\n';

export async function listSessions(settings: Settings, format: string): Promise<void> {
  assertFormat(format);
  const response = await withCurrentDaemon(settings, (daemon) => daemon.request('GET', PATH));
  const sessions = parseResponse(z.array(sessionSchema), 'the list of sessions', response);
  settings.terminal.out(
    await render(format, {
      header: ['NAME', 'ID', 'SCOPES', 'MEMBER', 'EXPIRES AT'],
      rows: sessions.map(({ id, name, granted, member, expires_at }) => [
        name,
        id,
        granted.join(','),
        member ?? '',
        timeCell(expires_at),
      ]),
      objects: response,
    }),
  );
}

/** Prints nothing on success. */
export async function revokeSession(settings: Settings, id: string): Promise<void> {
  const response = await withCurrentDaemon(settings, (daemon) =>
    daemon.request('DELETE', recordPath(PATH, id)),
  );
  const { replicated } = parseResponse(revocationSchema, 'the revocation', response);
  if (!replicated) settings.terminal.err(NOT_REPLICATED);
}
