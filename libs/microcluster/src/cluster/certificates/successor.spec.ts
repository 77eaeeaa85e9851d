import { expect, it } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { dnsNamesOf, publicKeyIdOf } from '../../state/certificates/inspect.js';
import { checkKeyPair, wireOf } from './check-key-pair.js';
import { successorOf } from './successor.js';

it('keeps the names of the previous certificate, with a new key', async () => {
  const present = await generateKeyPair({ commonName: 'items', alternatives: ['items.example'] });
  const next = await successorOf(present.certificate);
  expect(dnsNamesOf(next.certificate)).toEqual(dnsNamesOf(present.certificate));
  expect(publicKeyIdOf(next.certificate)).not.toBe(publicKeyIdOf(present.certificate));
  expect(() =>
    checkKeyPair('cluster', wireOf(next), { names: 'dns', now: new Date() }),
  ).not.toThrow();
});
