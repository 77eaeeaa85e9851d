import { once } from 'node:events';
import { expect, it } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { openMember } from './credentials.fixture.js';
import { MemberCredentials } from './member-credentials.js';
import { HAND_OVER_FORMAT, SESSION_FORMAT, SESSION_LIFETIME_MS } from './session-claims.js';

const GRANT = { id: 'a', name: 'ops', scopes: ['viewer'], expires_at: Infinity };

it('limits a session to twelve hours', async () => {
  const { claims } = await (await openMember()).sessions.issue(GRANT);
  expect(claims.expires_at - claims.signed_at).toBe(SESSION_LIFETIME_MS);
});

it('gives the same error for every forged session, whatever it claims', async () => {
  const { sessions } = await openMember();
  const { claims } = await sessions.issue(GRANT);
  const { privateKey } = await generateKeyPair({ commonName: 'n1' });
  for (const change of [
    {},
    { member: 'n9' },
    { certificate: '' },
    { cluster: '' },
    { expires_at: 0 },
  ]) {
    const forged = SESSION_FORMAT.sign({ ...claims, ...change }, privateKey);
    expect(() => sessions.verify(forged)).toThrow('The session token is incomplete or was changed');
  }
});

it('rejects a hand-over code after ten minutes, and shows the clock', async () => {
  const { sessions, sessionTransfers } = await openMember();
  const { claims } = await sessions.issue(GRANT);
  const old = { ...claims, signed_at: Date.now() - 600_000, target: 'n1', nonce: '1' };
  await expect(sessionTransfers.redeem(sessions.sign(HAND_OVER_FORMAT, old))).rejects.toThrow(
    /link expired at .* \(the clock of "n1" shows/,
  );
});

it('ends an open request when its session expires', async () => {
  const { sessions, apiTokens, store } = await openMember();
  const { token } = await sessions.issue(GRANT);
  const tickets = { redeem: () => expect.unreachable('the request has no ticket') };
  const credentials = new MemberCredentials({ sessions, apiTokens, tickets, store });
  const { ended } = await credentials.authenticate({
    method: 'GET',
    path: '/core/1.0/events',
    source: '127.0.0.1',
    scope: 'viewer',
    query: new URLSearchParams(),
    headers: { authorization: `Bearer ${token}` },
    closed: new AbortController().signal,
  });
  // The cached claims are what later checks see.
  sessions.verify(token).expires_at = Date.now();
  await once(ended, 'abort');
  expect(ended.reason.message).toMatch(/^The session expired/);
});
