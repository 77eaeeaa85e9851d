/** `microctl sessions`: lists and ends console sessions. */
import {
  sessionRevocationSchema,
  sessionSchema,
  SESSIONS_PATH,
} from '@microcluster/nest/internal/protocol';
import { parseResponse, withCurrentDaemon } from '../connection.js';
import { assertFormat, render, type FormatFlag } from '../output/render.js';
import type { Settings } from '../settings.js';
import { recordPath, timeCell } from './access.js';

/** Accepts the kinds of caller that a later release adds. */
const sessionsSchema = sessionSchema.omit({ kind: true }).array();

const NOT_REPLICATED =
  'Warning: the database is unavailable. The session has ended on this member, but a member that is cut off accepts it until it reconnects\n';

export async function listSessions(settings: Settings, { format }: FormatFlag): Promise<void> {
  assertFormat(format);
  const response = await withCurrentDaemon(settings, (daemon) =>
    daemon.request('GET', SESSIONS_PATH),
  );
  const sessions = parseResponse(sessionsSchema, 'the list of sessions', response);
  settings.terminal.out(
    await render(format, {
      header: ['NAME', 'ID', 'SCOPES', 'MEMBER', 'EXPIRES AT'],
      rows: sessions.map(({ id, name, granted, member, expires_at }) => [
        name,
        id ?? '',
        granted.join(','),
        member,
        timeCell(expires_at),
      ]),
      objects: response,
    }),
  );
}

/** Prints nothing on success. */
export async function revokeSession(settings: Settings, id: string): Promise<void> {
  const response = await withCurrentDaemon(settings, (daemon) =>
    daemon.request('DELETE', recordPath(SESSIONS_PATH, id)),
  );
  const { replicated } = parseResponse(sessionRevocationSchema, 'the revocation', response);
  if (!replicated) settings.terminal.err(NOT_REPLICATED);
}
