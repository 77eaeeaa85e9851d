import { expect, it } from 'vitest';
import { generateKeyPair } from '../certificates/generate.js';
import { generateLostMemberCertificate, isLost } from './lost-member.js';

it('recognizes a lost member by its certificate', async () => {
  const own = await generateKeyPair({ commonName: 'c1' });
  expect(isLost({ certificate: await generateLostMemberCertificate('c1') })).toBe(true);
  expect(isLost(own)).toBe(false);
});
