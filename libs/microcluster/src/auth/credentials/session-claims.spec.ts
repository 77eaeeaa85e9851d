import { expect, it } from 'vitest';
import { sessionFault, type SessionClaims, type SessionFacts } from './session-claims.js';

const NOON = Date.parse('2030-01-01T12:00:00Z');
const MINUTE = 60_000;
const claims: SessionClaims = {
  id: '1',
  name: 'ops',
  scopes: ['viewer'],
  cluster: 'k',
  member: 'n1',
  certificate: 'c',
  signed_at: NOON,
  expires_at: NOON + 60 * MINUTE,
};
const facts = { now: NOON, self: 'n2', cluster: 'k', certificate: 'c', isRevoked: false };

it.each([NOON - 5 * MINUTE, NOON, claims.expires_at - 1])('accepts a session at %i', (now) => {
  expect(sessionFault(claims, { ...facts, now })).toBeUndefined();
});

it.each<[Partial<SessionFacts>, RegExp]>([
  [{ cluster: 'other' }, /another cluster, or the cluster certificate was rotated/],
  [{ cluster: null }, /a cluster that this daemon is not in/],
  [{ certificate: undefined }, /"n1", which is no longer a member/],
  [{ certificate: 'new' }, /certificate of "n1" was replaced/],
  [{ isRevoked: true }, /revoked/],
  [{ now: NOON - 90 * MINUTE }, /clock of "n1", which is 90 minutes ahead .* on "n2"/],
  [{ now: NOON + 60 * MINUTE }, /expired at 2030-01-01T13:00:00Z \(the clock of "n2" shows/],
])('rejects a session if %j', (change, message) => {
  expect(sessionFault(claims, { ...facts, ...change })).toMatch(message);
});
