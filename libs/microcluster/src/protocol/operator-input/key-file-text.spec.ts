import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { SAMPLE_CERTIFICATE } from '../certificate.fixture.js';
import { decodeKeyFile } from './key-file-text.js';

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
const ec = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
const ed25519 = generateKeyPairSync('ed25519').privateKey;

describe('a file with certificates or a key', () => {
  it('is returned unchanged if it is text, in any supported encoding', () => {
    expect(decodeKeyFile(Buffer.from(SAMPLE_CERTIFICATE), 'a.crt')).toBe(SAMPLE_CERTIFICATE);
    const wide = Buffer.from(`\ufeff${SAMPLE_CERTIFICATE}`, 'utf16le');
    expect(decodeKeyFile(wide, 'a.crt')).toBe(SAMPLE_CERTIFICATE);
    expect(decodeKeyFile(Buffer.alloc(0), 'a.crt')).toBe('');
  });

  it('is converted to PEM if it is a DER certificate', () => {
    const { raw } = new X509Certificate(SAMPLE_CERTIFICATE);
    expect(decodeKeyFile(raw, 'a.cer')).toBe(SAMPLE_CERTIFICATE);
  });

  it.each([
    ['RSA, PKCS#8', rsa, rsa.export({ format: 'der', type: 'pkcs8' })],
    ['RSA, PKCS#1', rsa, rsa.export({ format: 'der', type: 'pkcs1' })],
    ['EC, PKCS#8', ec, ec.export({ format: 'der', type: 'pkcs8' })],
    ['EC, SEC 1', ec, ec.export({ format: 'der', type: 'sec1' })],
    ['Ed25519', ed25519, ed25519.export({ format: 'der', type: 'pkcs8' })],
  ])('is converted to PEM if it is a DER private key: %s', (_, key, der) => {
    expect(createPrivateKey(decodeKeyFile(der, 'a.key')).equals(key)).toBe(true);
  });

  it('is rejected with a hint if it needs a password or another tool', () => {
    const locked = rsa.export({
      format: 'der',
      type: 'pkcs8',
      cipher: 'aes-256-cbc',
      passphrase: 'x',
    });
    expect(() => decodeKeyFile(locked, 'a.pfx')).toThrow(
      /^a\.pfx is not PEM, but binary, .*openssl/,
    );
    const keyStore = Buffer.from('feedfeed000000020000000100000001', 'hex');
    expect(() => decodeKeyFile(keyStore, 'a.jks')).toThrow(/^a\.jks is not PEM, .*keytool/);
  });
});

it.each([
  ['ZIP', Buffer.from('504b030414000000', 'hex')],
  ['ZIP', Buffer.from('504b050600000000', 'hex')],
  ['gzip', gzipSync(SAMPLE_CERTIFICATE)],
  ['Zstandard', zstdCompressSync(SAMPLE_CERTIFICATE)],
  ['bzip2', Buffer.from('BZh91AY&SY')],
  ['xz', Buffer.from('fd377a585a000004', 'hex')],
  ['7z', Buffer.from('377abcaf271c0004', 'hex')],
  ['RAR', Buffer.from('526172211a070100', 'hex')],
  ['CAB', Buffer.from('4d53434600000000', 'hex')],
  ['tar', Buffer.from(`${'0.crt'.padEnd(257, '\0')}ustar\0${SAMPLE_CERTIFICATE}`)],
])('advises to unpack a %s archive', (format, bytes) => {
  expect(() => decodeKeyFile(bytes, 'download')).toThrow(
    `download is an archive (${format}). Unpack it`,
  );
});
