import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { faultOf } from '../../protocol/fault-of.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { checkKeyPair, wireOf } from './check-key-pair.js';

const now = new Date('2026-06-01T00:00:00Z');
const requirements = { names: 'dns', now } as const;

describe('checkKeyPair', () => {
  it('accepts a valid key pair, and drops an empty CA', async () => {
    const pair = await generateKeyPair({ commonName: 'c1', now });
    expect(checkKeyPair('cluster', wireOf(pair), requirements)).toEqual(pair);
    const withCa = { ...wireOf(pair), ca: pair.certificate };
    expect(checkKeyPair('cluster', withCa, requirements).ca).toBe(pair.certificate);
  });

  it('accepts trailing whitespace in PEM lines, as startup does', async () => {
    const { cert, key, ca } = wireOf(await generateKeyPair({ commonName: 'c1', now }));
    const blanks = (text: string) => text.replaceAll('\n', ' \r\n');
    expect(() =>
      checkKeyPair('cluster', { cert: blanks(cert), key: blanks(key), ca }, requirements),
    ).not.toThrow();
  });

  it('names the PEM type that was supplied by mistake', async () => {
    const { cert, key } = wireOf(await generateKeyPair({ commonName: 'c1', now }));
    const pkcs7 = cert.replaceAll('CERTIFICATE', 'PKCS7');
    for (const [wire, fault] of [
      [
        { cert: key, key: cert, ca: '' },
        'not an X.509 certificate in PEM; the file contains EC PRIVATE KEY',
      ],
      [{ cert: pkcs7, key, ca: '' }, 'not an X.509 certificate in PEM; the file contains PKCS7'],
      [{ cert, key, ca: key }, 'the CA is not a certificate, but EC PRIVATE KEY'],
      [
        { cert, key: key.replaceAll('PRIV', 'ENCRYPTED PRIV'), ca: '' },
        'the private key is encrypted',
      ],
    ] as const) {
      expect(() => checkKeyPair('cluster', wire, requirements)).toThrow(fault);
    }
  });

  it('rejects a certificate outside its validity period', async () => {
    const wire = wireOf(await generateKeyPair({ commonName: 'c1', now }));
    for (const moment of ['2026-03-02T23:59:00Z', '2036-06-01T00:00:00Z']) {
      const then = { ...requirements, now: new Date(moment) };
      expect(() => checkKeyPair('cluster', wire, then)).toThrow(
        'Failed to load TLS certificate "cluster": it is valid from',
      );
    }
  });

  it('never includes the key in an error message', async () => {
    const wire = wireOf(await generateKeyPair({ commonName: 'c1', now }));
    const { privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const secret = privateKey.split('\n')[3] ?? '';
    for (const key of [privateKey, `-----BEGIN X-----\n${secret}\n-----END X-----`]) {
      const fault = String(faultOf(() => checkKeyPair('cluster', { ...wire, key }, requirements)));
      expect(fault).toContain('Failed to load TLS certificate "cluster"');
      expect(fault).not.toContain(secret);
    }
  });
});
