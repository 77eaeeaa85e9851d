import { expect, it, onTestFinished, vi } from 'vitest';
import { LOCAL_ACTOR } from '../../http/access/actor.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { openMember } from './credentials.fixture.js';
import { LoginLinks } from './login-links.js';
import {
  HAND_OVER_FORMAT,
  MAX_CLOCK_SKEW_MS,
  SESSION_FORMAT,
  SESSION_LIFETIME_MS,
} from './session-claims.js';
import { SessionDirectory } from './session-directory.js';
import { Sessions } from './sessions.js';

const GRANT = { id: 'a', name: 'ops', scopes: ['viewer'], expires_at: Infinity };

function freezeDate() {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
}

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
  freezeDate();
  const { sessions, sessionTransfers } = await openMember();
  const { claims } = await sessions.issue(GRANT);
  const old = {
    ...claims,
    signed_at: Date.now() - 600_000,
    target: 'n1',
    nonce: '1',
    renewal_hash: '',
  };
  await expect(sessionTransfers.redeem(sessions.sign(HAND_OVER_FORMAT, old))).rejects.toThrow(
    /link expired at .* \(the clock of "n1" shows/,
  );
});

it('accepts a renewed hand-over code once, and for at most ten minutes', async () => {
  freezeDate();
  const { sessions, sessionTransfers, peers } = await openMember();
  peers.managementUrls = async () => new Map([['n1', '/']]);
  const { claims } = await sessions.issue(GRANT);
  const issue = async () => (await sessionTransfers.issue(claims, new AbortController().signal))[0];
  const [{ url, renewals }, other] = [await issue(), await issue()];
  const redeem = (renewal?: string) => sessionTransfers.redeem(url.split('#code=')[1], renewal);

  vi.setSystemTime(claims.signed_at + 60 * 60_000);
  await expect(redeem()).rejects.toThrow('link expired');
  // This is the renewal that a link had ten minutes ago.
  await expect(redeem(renewals[9])).rejects.toThrow('link expired');
  for (const wrong of ['', other.renewals[11]])
    await expect(redeem(wrong)).rejects.toThrow('was changed');
  expect((await redeem(renewals[11])).claims.expires_at).toBe(claims.expires_at);
  await expect(redeem(renewals[11])).rejects.toThrow('already used');
  vi.setSystemTime(claims.signed_at + 80 * 60_000);
  await expect(redeem(renewals[15])).rejects.toThrow('already used');

  vi.setSystemTime(claims.expires_at - 1);
  const last = () => sessionTransfers.redeem(other.url.split('#code=')[1], other.renewals.at(-1));
  expect((await last()).claims.id).toBe('a');
  vi.setSystemTime(claims.expires_at);
  await expect(last()).rejects.toThrow('session expired');
});

it.each(['server', 'cluster'])(
  'ends sessions and login links when the %s certificate is rotated',
  async (name) => {
    const member = await openMember();
    const { sessions, identity } = member;
    const links = new LoginLinks({ ...member, scopes: new ScopeCatalog(), server: { url: '/' } });
    const [used, unused] = [links.issue(LOCAL_ACTOR, GRANT), links.issue(LOCAL_ACTOR, GRANT)];
    const { token } = await links.redeem(used.code);
    expect(sessions.verify(token).name).toBe('ops');
    await expect(links.redeem(used.code)).rejects.toThrow('already used');

    identity[name] = await generateKeyPair({ commonName: 'n1' });

    expect(() => sessions.verify(token)).toThrow(/certificate .*was (?:rotated|replaced)/);
    await expect(links.redeem(unused.code)).rejects.toMatchObject({ status: 401 });
  },
);

it('ends the sessions of an uninitialized daemon when it becomes a member', async () => {
  const lifecycle = { name: 'not-initialised' };
  const sessions = new Sessions({ ...(await openMember()), lifecycle });
  const { token } = await sessions.issue(GRANT);
  lifecycle.name = 'ready';
  expect(() => sessions.verify(token)).toThrow('ended when this daemon became a member');
});

it("accepts another member's session only while that member is trusted", async () => {
  const [{ sessions, identity, trusted }, other] = [await openMember(), await openMember()];
  Object.assign(other.identity, { name: 'n2', cluster: identity.cluster });
  const { certificate } = other.identity.server;
  trusted.set('n2', { certificate, fingerprint: fingerprintOf(certificate) });
  const { token } = await other.sessions.issue(GRANT);
  expect(sessions.verify(token).member).toBe('n2');

  trusted.clear();

  expect(() => sessions.verify(token)).toThrow('no longer a member');
});

it('redeems each hand-over code once, and only on its target', async () => {
  const { sessions, sessionTransfers } = await openMember();
  const { claims } = await sessions.issue(GRANT);
  const redeem = (target, nonce) =>
    sessionTransfers.redeem(
      sessions.sign(HAND_OVER_FORMAT, { ...claims, target, nonce, renewal_hash: '' }),
    );
  await expect(redeem('n2', '1')).rejects.toThrow('works only on "n2"');
  for (const nonce of ['1', '2']) expect((await redeem('n1', nonce)).claims.id).toBe('a');
  for (const nonce of ['1', '2']) await expect(redeem('n1', nonce)).rejects.toThrow('already used');
});

it.each([
  ['this member', '1', 60_000],
  ['another member', '3', 120_000],
  ['a member that does not respond', '4', SESSION_LIFETIME_MS + MAX_CLOCK_SKEW_MS],
])('revokes a session of %s for as long as it can be valid', async (_name, digit, lifetimeMs) => {
  freezeDate();
  const member = await openMember();
  const [first, second, ...remote] = [1_000, 60_000, 1_000, 120_000].map((ms, at) => ({
    ...GRANT,
    id: String(at).repeat(16),
    expires_at: Date.now() + ms,
  }));
  for (const grant of [first, second]) await member.sessions.issue(grant);
  const replies = new Map().set('n2', { sessions: remote }).set('n3', undefined);
  const revocation = { id: digit.repeat(16), expires_at: Date.now() + lifetimeMs };

  await new SessionDirectory({ ...member, peers: { survey: async () => replies } }).revoke(
    revocation.id,
  );

  expect(await member.table.revocations()).toEqual([revocation]);
  expect(member.peers.notify).toHaveBeenCalledWith([revocation], expect.anything());
});
