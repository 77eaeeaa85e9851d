/** `microctl api-tokens`: creates, lists and revokes API tokens. */
import { visible } from '@microcluster/nest/operator-input';
import { z } from 'zod';
import { parseResponse, withCurrentDaemon } from '../connection.js';
import { assertFormat, render } from '../output/render.js';
import type { Settings } from '../settings.js';
import { NOT_REPLICATED, parseScopes, revocationSchema, timeCell } from './access.js';
import { parseLifetime } from './tokens.js';

const PATH = '/core/1.0/api-tokens';
const NANOSECONDS_PER_SECOND = 1_000_000_000n;

const apiTokenSchema = z.object({
  name: z.string(),
  scopes: z.array(z.string()),
  created_at: z.string(),
  created_by: z.string(),
  expires_at: z.string().nullable(),
  last_used_at: z.string().nullable(),
});

/** The flags of `api-tokens create`. */
export interface CreateApiTokenOptions {
  readonly scopes: string;
  readonly expireAfter?: string;
}

/** Prints only the token on standard output, so that it can be redirected to a file. */
export async function createApiToken(
  settings: Settings,
  name: string,
  { scopes, expireAfter = '0' }: CreateApiTokenOptions,
): Promise<void> {
  // Round up, because 0 would mean that the token never expires.
  const seconds =
    (parseLifetime(expireAfter) + NANOSECONDS_PER_SECOND - 1n) / NANOSECONDS_PER_SECOND;
  const body = {
    name,
    scopes: parseScopes(scopes),
    ...(seconds > 0n && { expires_in_seconds: Number(seconds) }),
  };
  const response = await withCurrentDaemon(settings, (daemon) =>
    daemon.request('POST', PATH, { body }),
  );
  const schema = apiTokenSchema.extend({ token: z.string() });
  const { token, expires_at } = parseResponse(schema, 'the new API token', response);
  const expiry = expires_at === null ? 'never expires' : `expires at ${timeCell(expires_at)}`;
  settings.terminal.out(`${visible(token)}\n`);
  settings.terminal.err(`The token ${expiry}. Store it now, because it cannot be shown again.\n`);
}

export async function listApiTokens(settings: Settings, format: string): Promise<void> {
  assertFormat(format);
  const response = await withCurrentDaemon(settings, (daemon) => daemon.request('GET', PATH));
  const tokens = parseResponse(z.array(apiTokenSchema), 'the list of API tokens', response);
  settings.terminal.out(
    await render(format, {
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
    }),
  );
}

/** Prints nothing on success. */
export async function revokeApiToken(settings: Settings, name: string): Promise<void> {
  const response = await withCurrentDaemon(settings, (daemon) =>
    daemon.request('DELETE', `${PATH}/${encodeURIComponent(name)}`),
  );
  const revocation = parseResponse(revocationSchema, 'the revocation', response);
  if (revocation?.replicated === false) settings.terminal.err(NOT_REPLICATED);
}
