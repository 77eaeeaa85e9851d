/** Parses the SHA-256 fingerprint of a certificate, as browsers and tools print it. */
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { quoted } from './typed-word.js';

/** Such as `sha256:`, or `SHA256 Fingerprint=` from OpenSSL. */
const LABEL = /^(?:sha-?256(?: fingerprint)? ?[:=/]?|0x)/;

/**
 * Accepts either case, an optional label, and colons, hyphens or spaces between the digits.
 *
 * @returns 64 lowercase hexadecimal digits
 * @throws InvalidValueError for anything else, including an abbreviation
 */
export function parseFingerprint(text: string): string {
  const digits = text
    .trim()
    .toLowerCase()
    .replace(LABEL, '')
    .replaceAll(/[\s:\p{Cf}-]/gu, '');
  if (/^[0-9a-f]{64}$/.test(digits)) return digits;
  throw new InvalidValueError(
    `Invalid fingerprint ${quoted(text)}: pass all 64 hexadecimal digits of the certificate's SHA-256 fingerprint`,
  );
}
