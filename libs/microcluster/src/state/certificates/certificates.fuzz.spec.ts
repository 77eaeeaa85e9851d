/**
 * Fuzzes the certificates that unauthenticated clients, joining members and operators send, by mutating valid DER and
 * PEM.
 */
import { X509Certificate } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mutated, mutatedText } from '../../../../dqlite/test/fuzz/mutated.fixture.js';
import { checkKeyPair } from '../../cluster/certificates/check-key-pair.js';
import { daysLeft } from '../../cluster/certificates/expiry.js';
import { isInvalidValueError } from '../../errors/invalid-value-error.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import { SAMPLE_CERTIFICATE } from '../../protocol/certificate.fixture.js';
import { faultOf } from '../../protocol/fault-of.fixture.js';
import { certificateSchema } from '../../protocol/scalars.js';
import { trustEntry } from '../trust/trusted-member.js';
import { generateKeyPair } from './generate.js';
import {
  dnsNamesOf,
  expiryOf,
  fingerprintOf,
  isWithinValidity,
  keyPairProblem,
  pemOfCertificate,
} from './inspect.js';
import { parseReceivedCa } from './received-ca.js';

const NOW = new Date('2027-01-01T00:00:00Z');
const pair = await generateKeyPair({ commonName: 'a.test', validDays: 3650, now: NOW });
const keyText = pair.privateKey.split('\n')[1] ?? '';

const pems = [pair.certificate, SAMPLE_CERTIFICATE];
const ders = pems.map((pem) => new X509Certificate(pem).raw);
/** DER tags and values that are significant in a certificate. */
const DER = ['\x30\x80', '\x17\r991231235959Z', '\x18\x0f00000101000000Z', '\x82\0', '\x86\x01,'];

const pem = fc.oneof(
  mutatedText(pems, ['-----BEGIN CERTIFICATE-----\n', '-----END CERTIFICATE-----\n', '=', '%']),
  mutated(ders, DER).map((der) => pemOf(der)),
  // Mutations that preserve every length are the ones that get past the parser.
  fc
    .tuple(fc.constantFrom(...ders), fc.array(fc.tuple(fc.nat(), fc.nat({ max: 255 }))))
    .map(([der, edits]) => {
      const copy = Buffer.from(der);
      for (const [at, byte] of edits) copy[at % copy.length] = byte;
      return pemOf(copy);
    }),
);

function pemOf(der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
}

describe('a corrupt certificate', () => {
  it('is either rejected as invalid, or can be inspected without errors', async () => {
    await fc.assert(
      fc.property(pem, (text) => {
        const parsed = certificateSchema.safeDecode(text);
        if (!parsed.success) {
          expect(faultOf(() => fingerprintOf(text))).toSatisfy(isInvalidValueError);
          return;
        }
        expect(fingerprintOf(text)).toMatch(/^[0-9a-f]{64}$/);
        expect(fingerprintOf(parsed.data)).toBe(fingerprintOf(text));
        expect(dnsNamesOf(text).every((name) => typeof name === 'string')).toBe(true);
        expect(isWithinValidity(text, NOW)).toBeTypeOf('boolean');
        expect(expiryOf(text)).toBeInstanceOf(Date);
        expect(daysLeft(text, NOW)).toBeTypeOf('number');
        expect(trustEntry({ name: 'a', address: '10.0.0.1:1', certificate: text }).name).toBe('a');
      }),
    );
  });

  it('is never valid if its dates cannot be parsed', async () => {
    await fc.assert(
      fc.property(pem, fc.date({ noInvalidDate: true }), (text, day) => {
        if (faultOf(() => fingerprintOf(text)) !== undefined) return;
        const isReadable = !Number.isNaN(expiryOf(text).getTime());
        expect(isReadable || !isWithinValidity(text, day)).toBe(true);
      }),
    );
  });

  it('never replaces a certificate in use, and the error does not quote the key', async () => {
    await fc.assert(
      fc.property(pem, mutatedText([pair.privateKey]), fc.boolean(), (cert, key, intact) => {
        const sent = { cert, key: intact ? pair.privateKey : key, ca: '' };
        const error = faultOf(() => checkKeyPair('cluster', sent, { names: 'dns', now: NOW }));
        if (error === undefined) {
          expect(keyPairProblem({ certificate: sent.cert, privateKey: sent.key })).toBeUndefined();
          expect(isWithinValidity(sent.cert, NOW)).toBe(true);
          return;
        }
        if (!isMicroclusterError(error, 'BAD_REQUEST')) throw error;
        expect(error.message).not.toContain(keyText);
        expect(error.message.length).toBeLessThan(1_000);
      }),
    );
  });

  it('from a CA is either parsed to PEM or dropped', async () => {
    const received = fc.oneof(
      pem,
      mutated(ders).map((der) => der.toString('latin1')),
    );
    await fc.assert(
      fc.property(received, (text) => {
        expect(parseReceivedCa(text) ?? '-----BEGIN').toMatch(/-----BEGIN/);
        expect(faultOf(() => pemOfCertificate(Buffer.from(text, 'latin1'))) ?? undefined).toSatisfy(
          (error: unknown) => error === undefined || isInvalidValueError(error),
        );
      }),
    );
  });
});
