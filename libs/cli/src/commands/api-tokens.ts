/** `microctl api-tokens`: creates, lists and revokes API tokens. */
import {
  API_TOKENS_PATH,
  apiTokenSchema,
  createdApiTokenSchema,
} from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { parseResponse, requestCurrent } from '../connection.js';
import { assertFormat, printListing, type FormatFlag } from '../output/render.js';
import type { Settings } from '../settings.js';
import { parseScopes, recordPath, timeCell } from './access.js';
import { parseLifetime } from './tokens.js';

const NANOSECONDS_PER_SECOND = 1_000_000_000n;

/** The flags of `api-tokens create`. */
interface CreateApiTokenOptions {
  readonly scopes: string;
  readonly expireAfter?: string;
}

/** Prints only the token on standard output, so that it can be redirected to a file. */
export async function createApiToken(
  settings: Settings,
  name: string,
  { scopes, expireAfter }: CreateApiTokenOptions,
): Promise<void> {
  const body = {
    name,
    scopes: parseScopes(scopes),
    ...(expireAfter !== undefined && { expires_in_seconds: lifetimeSeconds(expireAfter) }),
  };
  const response = await requestCurrent(settings, 'POST', API_TOKENS_PATH, { body });
  const { token, expires_at, warning } = parseResponse(
    createdApiTokenSchema,
    'the new API token',
    response,
  );
  const expiry = expires_at === null ? 'never expires' : `expires at ${timeCell(expires_at)}`;
  settings.terminal.out(`${visible(token)}\n`);
  if (warning) settings.terminal.err(`Warning: ${visible(warning)}\n`);
  settings.terminal.err(`The token ${expiry}. Store it now, because it cannot be shown again.\n`);
}

/** Rounds up, because 0 means that the token never expires. */
function lifetimeSeconds(text: string): number {
  return Number((parseLifetime(text) + NANOSECONDS_PER_SECOND - 1n) / NANOSECONDS_PER_SECOND);
}

export async function listApiTokens(settings: Settings, { format }: FormatFlag): Promise<void> {
  assertFormat(format);
  const response = await requestCurrent(settings, 'GET', API_TOKENS_PATH);
  const tokens = parseResponse(apiTokenSchema.array(), 'the list of API tokens', response);
  await printListing(settings, format, {
    header: ['NAME', 'SCOPES', 'CREATED AT', 'CREATED BY', 'EXPIRES AT', 'LAST USED AT'],
    rows: tokens.map((token) => [
      token.name,
      token.scopes.join(','),
      timeCell(token.created_at),
      token.created_by,
      timeCell(token.expires_at, 'never'),
      timeCell(token.last_used_at, 'never'),
    ]),
    objects: response,
  });
}

/** Prints nothing on success. */
export async function revokeApiToken(settings: Settings, name: string): Promise<void> {
  await requestCurrent(settings, 'DELETE', recordPath(API_TOKENS_PATH, name));
}
