/** Fuzzes the parser with damaged and forged join tokens. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mutated, mutatedText } from '../../../dqlite/test/fuzz/mutated.fixture.js';
import { isInvalidValueError } from '../errors/invalid-value-error.js';
import { faultOf } from './fault-of.fixture.js';
import { decodeJoinToken, encodeJoinToken } from './join-token.js';

const token = {
  secret: 'ab'.repeat(32),
  fingerprint: '01'.repeat(32),
  joinAddresses: ['10.0.0.1:8443', '[fe80::1%eth0]:8443'],
};
const text = encodeJoinToken(token);
const json = Buffer.from(text, 'base64').toString('utf8');
const WORDS = ['secret', 'join_addresses', 'null', '[]', '{}', '__proto__', '9'.repeat(400)];

const damaged = fc.oneof(
  mutatedText([text]),
  mutated([json], WORDS).map((bytes) => bytes.toString('base64')),
);

describe('a damaged join token', () => {
  it('parses to a complete token, or is rejected without revealing its secret', async () => {
    await fc.assert(
      fc.property(damaged, (sent) => {
        const fault = faultOf(() => {
          const read = decodeJoinToken(sent);
          expect(decodeJoinToken(encodeJoinToken(read))).toEqual(read);
        });
        if (fault === undefined) return;
        if (!isInvalidValueError(fault)) throw fault;
        expect(fault.message).toMatch(/^Invalid join token: /);
        expect(fault.message.length).toBeLessThan(4_000);
        expect(fault.message).not.toContain('abab');
      }),
    );
  });
});
