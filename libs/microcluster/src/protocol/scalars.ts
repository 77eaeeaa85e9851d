/** Codecs for the scalar types of the wire format (protocol.md, "Data types"). */
import { parseCertificate } from '@microcluster/dqlite/internal/dialing';
import { z } from 'zod';
import { isInvalidValueError } from '../errors/invalid-value-error.js';
import { Address, DEFAULT_PORT, canonicalAddress } from './address.js';
import { isDuration } from './duration.js';
import { certificatesIn, privateKeyIn } from './pem.js';
import { formatTime, parseTime } from './time.js';

const text = z.string({ error: 'must be a string' });

/** A string. Missing means empty. */
export const textSchema = text.default('');

/** A flag; missing means false. */
export const flagSchema = z.boolean({ error: 'must be true or false' }).default(false);

/** An unsigned integer up to 2^53 - 1; missing means 0. */
export const countSchema = z
  .number({ error: 'must be a whole number from 0 to 9007199254740991' })
  .int({ error: 'must be a whole number from 0 to 9007199254740991' })
  .nonnegative({ error: 'must be a whole number from 0 to 9007199254740991' })
  .default(0);

const NANOSECONDS = { error: 'must be a whole number of nanoseconds' };

/** A duration: integer nanoseconds in JSON (`number`, or `bigint` beyond 2^53), `bigint` here. */
export const durationSchema = z
  .codec(
    z.union([z.int(NANOSECONDS), z.bigint()], NANOSECONDS),
    z.bigint().refine(isDuration, { error: 'must fit 64 bits of nanoseconds' }),
    {
      decode: (nanoseconds) => BigInt(nanoseconds),
      encode: toSafeNumber,
    },
  )
  .default(0n);

/** An RFC 3339 time in JSON, a `Date` here. */
export const timeSchema = z.codec(text, z.date(), {
  decode: (value, context) => parseOrAddIssue(context, value, () => parseTime(value)),
  encode: formatTime,
});

/** An `ip:port` or `host:port` address in canonical form, or the empty string. */
export const addressSchema = z
  .codec(text, text, {
    decode: (value, context) => parseOrAddIssue(context, value, () => canonicalAddress(value)),
    encode: (address) => address,
  })
  .default('');

/** Like {@link addressSchema}, for a listener: the host is an IP, and a missing port is 8443 (protocol.md, "Listeners"). */
export const listenAddressSchema = z
  .codec(text, text, {
    decode: (value, context) =>
      value === ''
        ? ''
        : parseOrAddIssue(context, value, () =>
            Address.parse(value, { defaultPort: DEFAULT_PORT, literal: true }).toString(),
          ),
    encode: (address) => address,
  })
  .default('');

const FROM_ZERO = { error: 'must be a whole number from 0' };

/** The number of a failure domain: a JSON integer, or its digits in YAML. */
export const failureDomainSchema = z.codec(
  z.union(
    [
      z.int(FROM_ZERO).nonnegative(FROM_ZERO),
      z.bigint().nonnegative(FROM_ZERO),
      z.string().regex(/^\d{1,20}$/, FROM_ZERO),
    ],
    FROM_ZERO,
  ),
  z.bigint().refine((domain) => domain < 2n ** 64n, { error: 'must fit 64 bits' }),
  {
    decode: (value) => BigInt(value),
    encode: toSafeNumber,
  },
);

/** Certificates as PEM. A private key in the same text is removed. */
export const certificatesSchema = z
  .codec(text, text, { decode: certificatesIn, encode: certificatesIn })
  .default('');

/** A private key as PEM. Anything else in the text is removed. */
export const privateKeySchema = z
  .codec(text, text, { decode: privateKeyIn, encode: privateKeyIn })
  .default('');

/** A certificate as PEM, normalized so that equal certificates are equal strings. */
export const certificateSchema = z.codec(text, text, {
  decode: (value, context) => {
    try {
      return parseCertificate(value).toString();
    } catch {
      context.issues.push({
        code: 'custom',
        input: value,
        message: 'Failed to decode certificate: send one X.509 certificate as PEM',
      });
      return z.NEVER;
    }
  },
  encode: (certificate) => certificate,
});

/**
 * API extensions. In JSON, a single extension is a bare string, and any other number is an array. `null` is rejected.
 */
export const extensionsSchema = z.codec(
  z.union([text, z.array(text)], { error: 'must be a string or an array of strings' }),
  z.array(text),
  { decode: decodeExtensions, encode: encodeExtensions },
);

/** Decodes the JSON form: a bare string is a list of one. */
export function decodeExtensions(json: string | string[]): string[] {
  return typeof json === 'string' ? [json] : json;
}

/** The JSON form of a list of extensions. */
export function encodeExtensions(extensions: readonly string[]): string | string[] {
  const [first] = extensions;
  return extensions.length === 1 && first !== undefined ? first : [...extensions];
}

/** Runs a parser. If it throws an {@link InvalidValueError}, adds a Zod issue, which fails the parse. */
function parseOrAddIssue<T>(context: z.core.ParsePayload, input: unknown, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!isInvalidValueError(error)) throw error;
    context.issues.push({ code: 'custom', input, message: error.message });
    return z.NEVER;
  }
}

/** Keeps a bigint only if a number cannot hold the value. */
function toSafeNumber(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
