/** `microctl tokens`: creates, lists and revokes join tokens. */
import { rawFields, tokenRecordSchema } from '@microcluster/nest/internal/protocol';
import { parseDuration, quoted } from '@microcluster/nest/operator-input';
import { z } from 'zod';
import { parseResponse, request } from '../connection.js';
import { describeError } from '../errors.js';
import { goTime } from '../output/go-time.js';
import { assertFormat, printListing, type FormatFlag } from '../output/render.js';
import type { Settings } from '../settings.js';

const tokenRecord = rawFields(tokenRecordSchema, ['name', 'token', 'expires_at']);

/** The flags of `tokens add`. */
interface AddTokenOptions {
  readonly expireAfter: string;
  readonly anyName?: boolean;
}

/** Prints a new token for the member `name` or, with `anyName`, for a member with any name. */
export async function addToken(
  settings: Settings,
  name: string,
  { expireAfter, anyName }: AddTokenOptions,
): Promise<void> {
  const body = {
    name,
    expire_after: lifetime(expireAfter),
    ...(anyName === true && { any_name: true }),
  };
  const response = await request(settings, 'POST', '/core/control/tokens', { body });
  settings.terminal.out(`${parseResponse(z.string(), 'the request for a token', response)}\n`);
}

/** Prints the tokens that are still valid. */
export async function listTokens(settings: Settings, { format }: FormatFlag): Promise<void> {
  assertFormat(format);
  const response = await request(settings, 'GET', '/core/control/tokens');
  const tokens =
    parseResponse(z.array(tokenRecord).nullable(), 'the list of tokens', response) ?? [];
  await printListing(settings, format, {
    header: ['NAME', 'TOKENS', 'EXPIRES AT'],
    rows: tokens.map((t) => [t.name, t.token, goTime(t.expires_at)]),
    objects: response,
  });
}

/** Revokes a token. Prints nothing on success. */
export async function revokeToken(settings: Settings, name: string): Promise<void> {
  await request(settings, 'DELETE', `/core/1.0/tokens/${encodeURIComponent(name)}`);
}

/** Returns nanoseconds, as a `number` if that is exact. */
function lifetime(text: string): number | bigint {
  const nanoseconds = parseLifetime(text);
  const number = Number(nanoseconds);
  return Number.isSafeInteger(number) ? number : nanoseconds;
}

/** Parses the value of `--expire-after`, and returns nanoseconds. */
export function parseLifetime(text: string): bigint {
  try {
    const nanoseconds = parseDuration(text);
    if (nanoseconds < 0n)
      throw new Error(`${quoted(text)} is negative; use 0 for a token that never expires`);
    return nanoseconds;
  } catch (error) {
    throw new Error(`Invalid value for expire-after: ${describeError(error)}`, { cause: error });
  }
}
