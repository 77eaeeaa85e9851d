/** A private key never travels, and is never stored, as part of a certificate. */
import { describe, expect, it } from 'vitest';
import { generateKeyPair } from '../state/certificates/generate.js';
import { encodeValue, parseValue } from './parse-body.js';
import { certificatesIn, privateKeyIn } from './pem.js';
import { keyPairSchema } from './schemas.js';

it('strips a private key from the certificate fields when parsing and encoding a key pair', async () => {
  const { certificate, privateKey } = await generateKeyPair();
  for (const both of [
    certificate + privateKey,
    `Bag Attributes\r\n  friendlyName: x\r\n${privateKey}${certificate}`,
  ]) {
    const pair = { cert: both, key: privateKey, ca: both };
    expect(parseValue(keyPairSchema, pair, 'KeyPair')).toEqual({
      cert: certificate,
      key: privateKey,
      ca: certificate,
    });
    expect(encodeValue(keyPairSchema, pair)).toEqual({
      cert: certificate,
      key: privateKey,
      ca: certificate,
    });
  }
});

it('returns text without a certificate unchanged, so that the caller can reject it', () => {
  for (const text of ['', 'no certificate', '0\x82\x01']) expect(certificatesIn(text)).toBe(text);
});

describe('a pair is read from a file', () => {
  it.each([
    ['that was copied out of YAML', (text: string) => text.replace(/^/gm, '    ')],
    ['with the line ends of an environment variable', (text: string) => text.replace(/\n/g, '\\n')],
    ['with spaces for line breaks', (text: string) => text.replaceAll('\n', ' ')],
    ['with a blank line after each', (text: string) => text.replaceAll('\n', '\r\n\r\n')],
    ['with the line ends of an old Mac', (text: string) => text.replaceAll('\n', '\r')],
    ['in one long line', (text: string) => text.replace(/(?<=\w)\n(?=\w)/g, '')],
  ])('%s', async (_how, change) => {
    const { certificate, privateKey } = await generateKeyPair();
    // No newline between the concatenated files, because editors often omit the final one.
    const joined = change(`${privateKey.trimEnd()}${certificate.trimEnd()}${certificate}`);
    expect(certificatesIn(joined)).toBe(certificate + certificate);
    expect(privateKeyIn(joined)).toBe(privateKey);
  });
});
