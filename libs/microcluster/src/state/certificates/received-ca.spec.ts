import { expect, it } from 'vitest';
import { generateKeyPair } from './generate.js';
import { certificateDer } from './inspect.js';
import { parseReceivedCa } from './received-ca.js';

it("parses a CA from PEM and DER, and drops one that Go's JSON encoding has corrupted", async () => {
  const { certificate } = await generateKeyPair({ commonName: 'authority' });
  const der = certificateDer(certificate);
  expect(parseReceivedCa(certificate)).toBe(certificate);
  expect(parseReceivedCa(der.toString('latin1'))).toBe(certificate);
  expect(parseReceivedCa(der.toString('utf8'))).toBeUndefined();
  expect(parseReceivedCa('')).toBeUndefined();
  expect(parseReceivedCa('0\u0003abc')).toBeUndefined();
});
