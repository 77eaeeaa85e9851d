/** Parses the CA certificate in a join response (protocol.md, "Go members"). */
import { pemOfCertificate } from './inspect.js';

/**
 * Accepts PEM or DER. A Go leader sends the DER bytes as a JSON string, and its encoder replaces bytes that are not
 * valid UTF-8. Such a certificate is corrupted in transit, so it is dropped.
 *
 * @returns PEM, or `undefined` if the response has no usable certificate
 */
export function parseReceivedCa(text: string): string | undefined {
  if (text.includes('-----BEGIN CERTIFICATE-----')) return text;
  // DER arrives as one character per byte. A higher code point means that the bytes were re-encoded.
  const isBytes = [...text].every((character) => (character.codePointAt(0) ?? 0) < 256);
  try {
    return isBytes && text !== '' ? pemOfCertificate(Buffer.from(text, 'latin1')) : undefined;
  } catch {
    return undefined;
  }
}
