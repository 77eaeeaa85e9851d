/**
 * Extracts blocks from PEM text. Only the markers and the base64 digits count, because shells, YAML files and editors
 * change white space in ways that OpenSSL rejects.
 */

/** Base64 has no hyphens, so a match ends at the next marker. */
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^-]+)-----END \1-----/g;
const CERTIFICATE = /^(?:X509 |TRUSTED )?CERTIFICATE$/;
const PRIVATE_KEY = /^[A-Z0-9 ]*PRIVATE KEY$/;
/** White space, and the escaped line breaks found in environment variables and JSON. */
const BETWEEN_DIGITS = /\s|\\[rnt]/g;

/**
 * Returns only the certificates in a PEM text. Many programs keep the private key in the same file, and certificates
 * are public. Text without a certificate is returned unchanged, so that the caller can reject it.
 */
export function certificatesIn(text: string): string {
  return certificateBlocks(text).join('') || text;
}

/** The certificates in a PEM text, in order. */
export function certificateBlocks(text: string): readonly string[] {
  return blocksOf(text, CERTIFICATE);
}

/** Returns only the first private key in a PEM text, or the unchanged text if it has no readable key. */
export function privateKeyIn(text: string): string {
  return blocksOf(text, PRIVATE_KEY)[0] ?? text;
}

/** Whether a private key, encrypted or not, is in the text. */
export function holdsPrivateKey(text: string): boolean {
  return labelsIn(text).some((label) => PRIVATE_KEY.test(label));
}

/** The distinct PEM labels in the text, such as `PKCS7` or `PRIVATE KEY`. */
export function labelsIn(text: string): readonly string[] {
  const found = text.matchAll(/-----BEGIN ([A-Z0-9 ]{1,64})-----/g);
  return [...new Set(Array.from(found, ([, label = '']) => label))];
}

function blocksOf(text: string, wanted: RegExp): readonly string[] {
  return Array.from(text.matchAll(BLOCK), ([, label = '', body = '']) => ({ label, body }))
    .filter(({ label }) => wanted.test(label))
    .map(({ label, body }) => {
      const lines = body.replaceAll(BETWEEN_DIGITS, '').match(/.{1,64}/g) ?? [];
      return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
    });
}
