import { describe, expect, it } from 'vitest';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import type { TrustEntry } from '../../state/trust/trusted-member.js';
import { requireCompleteConfig, requireSameIdentity } from './identity-mismatch.js';

const [server, other] = await Promise.all([generateKeyPair(), generateKeyPair()]);

function trusting(...members: readonly { name: string; certificate: string }[]) {
  const entries = members.map((member): TrustEntry => ({
    ...member,
    address: '10.0.0.1:9000',
    fingerprint: fingerprintOf(member.certificate),
  }));
  return {
    byName: (name: string) => entries.find((entry) => entry.name === name),
    byAddress: (address: string) => entries.find((entry) => entry.address === address),
    byFingerprint: (fingerprint: string) =>
      entries.find((entry) => entry.fingerprint === fingerprint),
  };
}
const check = (trust: ReturnType<typeof trusting>) => () =>
  requireSameIdentity('/state', { name: 'c1', server }, trust);

it.each([
  [{ name: 'c1', address: '' }, 'it has no address; add the line address: "10.0.0.1:9000"'],
  [{ name: '', address: '10.0.0.1:9000' }, 'it has no name; add the line name: "c1"'],
])('names an incomplete daemon.yaml and its missing line: %j', (config, reason) => {
  const trust = trusting({ name: 'c1', certificate: server.certificate });
  expect(() => requireCompleteConfig('/state/daemon.yaml', config, trust)).toThrow(
    `/state/daemon.yaml cannot be read: ${reason}`,
  );
});

describe('a member that its cluster does not recognize', () => {
  it('counts as removed if its identity is unchanged or its trust store no longer lists it', () => {
    expect(check(trusting({ name: 'c1', certificate: server.certificate }))).not.toThrow();
    expect(check(trusting({ name: 'c2', certificate: other.certificate }))).not.toThrow();
  });

  it('does not count as removed if it was renamed by hand', () => {
    const trust = trusting({ name: 'old', certificate: server.certificate });
    expect(check(trust)).toThrow(/^\/state\/daemon\.yaml .*"c1", .* as "old"/);
  });

  it('does not count as removed if its certificate was replaced by hand', () => {
    const trust = trusting({ name: 'c1', certificate: other.certificate });
    expect(check(trust)).toThrow(/^\/state\/server\.crt .*certificates renew/);
  });
});
