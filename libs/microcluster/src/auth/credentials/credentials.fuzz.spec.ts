/** Fuzzes the parsers of the credentials that unauthenticated clients send. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { mutated, mutatedText } from '../../../../dqlite/test/fuzz/mutated.fixture.js';
import { faultOf } from '../../protocol/fault-of.fixture.js';
import { openMember } from './credentials.fixture.js';
import { issuerOf, newOneTimeSecret, pastedCode, PREFIXES } from './formats.js';

it('rejects a session with changed claims with 401', async () => {
  const { sessions } = await openMember();
  const grant = { id: 'a', name: 'ops', scopes: ['viewer'], expires_at: Infinity };
  const { token, claims } = await sessions.issue(grant);
  const words = ['admin', 'null', '[]', '__proto__', '-1', '1e400', '9'.repeat(17)];
  const changed = mutated([JSON.stringify(claims)], words).map(
    (json) => `${PREFIXES.session}${json.toString('base64url')}.${token.split('.')[1]}`,
  );
  await fc.assert(
    fc.property(fc.oneof(changed, mutatedText([token])), (sent) => {
      let accepted: unknown;
      const fault = faultOf(() => void (accepted = sessions.verify(sent)));
      expect(accepted ?? fault).toMatchObject(fault === undefined ? claims : { status: 401 });
    }),
  );
});

it('finds at most one short code in a damaged link', async () => {
  const link = `https://n1/#code=${newOneTimeSecret(PREFIXES.loginCode, 'n1')}`;
  await fc.assert(
    fc.property(mutatedText([link]), (sent) => {
      const code = pastedCode(sent);
      expect(pastedCode(code)).toBe(code);
      expect(issuerOf(PREFIXES.loginCode, code)?.length ?? 0).toBeLessThanOrEqual(255);
    }),
  );
});
