/** `microctl sessions`: lists and ends console sessions. */
import {
  sessionRevocationSchema,
  sessionSchema,
  SESSIONS_PATH,
} from '@microcluster/nest/internal/protocol';
import { parseResponse, requestCurrent } from '../connection.js';
import { assertFormat, printListing, type FormatFlag } from '../output/render.js';
import type { Settings } from '../settings.js';
import { recordPath, timeCell } from './access.js';

/** Accepts the kinds of caller that a later release adds. */
const sessionsSchema = sessionSchema.omit({ kind: true }).array();

const NOT_REPLICATED =
  'Warning: the database is unavailable. The session has ended on this member, but a member that is cut off accepts it until it reconnects\n';

export async function listSessions(settings: Settings, { format }: FormatFlag): Promise<void> {
  assertFormat(format);
  const response = await requestCurrent(settings, 'GET', SESSIONS_PATH);
  const sessions = parseResponse(sessionsSchema, 'the list of sessions', response);
  await printListing(settings, format, {
    header: ['NAME', 'ID', 'SCOPES', 'MEMBER', 'EXPIRES AT'],
    rows: sessions.map(({ id, name, granted, member, expires_at }) => [
      name,
      id ?? '',
      granted.join(','),
      member,
      timeCell(expires_at),
    ]),
    objects: response,
  });
}

/** Prints nothing on success. */
export async function revokeSession(settings: Settings, id: string): Promise<void> {
  const response = await requestCurrent(settings, 'DELETE', recordPath(SESSIONS_PATH, id));
  const { replicated } = parseResponse(sessionRevocationSchema, 'the revocation', response);
  if (!replicated) settings.terminal.err(NOT_REPLICATED);
}
