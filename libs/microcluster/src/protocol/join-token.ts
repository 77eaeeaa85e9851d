/** Encodes and decodes join tokens, which are base64 of compact JSON (protocol.md, "Join token"). */
import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { goObject } from './go-object.js';
import { parseValue } from './parse-body.js';
import { readPastedBase64 } from './pasted-base64.js';
import { addressSchema } from './scalars.js';

const hexSchema = z
  .string({ error: 'must be a string' })
  .regex(/^[0-9a-f]{64}$/i, { error: 'must be 64 hexadecimal digits' })
  .toLowerCase();

const joinTokenSchema = goObject({
  secret: hexSchema,
  fingerprint: hexSchema,
  join_addresses: z
    .array(
      addressSchema.unwrap().refine((address) => address !== '', { error: 'must not be empty' }),
      { error: 'must be a list of addresses' },
    )
    .min(1, { error: 'must name at least one member' }),
});

/**
 * Matches text that was copied before the token, such as a name, a prompt or `Token:`. A token starts with `eyJ`, the
 * base64 of `{"`.
 */
const BEFORE = /^[^]*?(?<![A-Za-z0-9+/])(?=eyJ)/;

/** The token that an operator copies from a cluster to a joining member. */
export interface JoinToken {
  /** 64 hexadecimal digits that authorize one join. */
  readonly secret: string;
  /** The fingerprint of the cluster certificate that the joining member must verify. */
  readonly fingerprint: string;
  /** The members to contact, in order. */
  readonly joinAddresses: readonly string[];
}

/** A fresh secret: 32 random bytes as hex. */
export function generateTokenSecret(): string {
  return randomBytes(32).toString('hex');
}

/** Encodes a token as a string. */
export function encodeJoinToken(token: JoinToken): string {
  const { secret, fingerprint, joinAddresses } = token;
  const json = JSON.stringify({ secret, fingerprint, join_addresses: joinAddresses });
  return Buffer.from(json).toString('base64');
}

/**
 * Decodes a token. It tolerates line wrapping, quotes, missing padding and surrounding text from copy and paste.
 *
 * @throws InvalidValueError if the token is invalid. The message never contains the token, which is a secret.
 */
export function decodeJoinToken(text: string): JoinToken {
  const pasted = readPastedBase64(text.replace(BEFORE, ''));
  if ('fault' in pasted) throw invalidToken(pasted.fault);
  const token = parseValue(joinTokenSchema, parseJson(pasted.bytes.toString('utf8')), 'join token');
  return {
    secret: token.secret,
    fingerprint: token.fingerprint,
    joinAddresses: token.join_addresses,
  };
}

/** The error says which part of a damaged token is missing, so that the operator knows what to copy again. */
function parseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    if (!json.startsWith('{')) throw invalidToken('its beginning is missing, or it is not a token');
    if (!json.endsWith('}')) throw invalidToken('its end is missing');
    throw invalidToken('its middle is damaged, or it is more than one token');
  }
}

function invalidToken(reason: string): InvalidValueError {
  return new InvalidValueError(
    `Invalid join token: ${reason}; copy the whole token that "tokens add" printed, and nothing else.`,
  );
}
