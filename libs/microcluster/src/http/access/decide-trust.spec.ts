/** The trust decision (protocol.md, "Trust"). */
import { describe, expect, it } from 'vitest';
import { decideTrust, type TrustInput } from './decide-trust.js';

const now = new Date('2026-06-01T12:00:00Z');
const certificate = {
  fingerprint: 'aa',
  notBefore: new Date('2026-01-01T00:00:00Z'),
  notAfter: new Date('2027-01-01T00:00:00Z'),
};
const member: TrustInput = {
  listener: 'core',
  host: '10.0.0.1:8443',
  ownAddresses: ['10.0.0.1:8443'],
  certificate,
  now,
  preInitTrustsEverybody: false,
  trustedMember: (fingerprint) =>
    fingerprint === 'aa' ? { name: 'c2', address: '10.0.0.2:8443' } : undefined,
};

describe('decideTrust', () => {
  it.each<[string, Partial<TrustInput>, boolean]>([
    ['a member', {}, true],
    ['the control socket', { listener: 'unix', host: undefined, certificate: undefined }, true],
    ['no caller without a certificate', { certificate: undefined }, false],
    [
      'no caller with an unknown certificate',
      { certificate: { ...certificate, fingerprint: 'bb' } },
      false,
    ],
    ['no expired certificate', { now: new Date('2027-01-01T00:00:01Z') }, false],
    ['no certificate that is not yet valid', { now: new Date('2025-12-31T23:59:59Z') }, false],
    [
      'no certificate with an invalid date',
      { certificate: { ...certificate, notAfter: new Date(Number.NaN) } },
      false,
    ],
    ['no request for another host name', { host: 'localhost:8443' }, false],
    ['no request for another port', { host: '10.0.0.1:8444' }, false],
    ['no request without a Host header', { host: undefined }, false],
    ['no caller while the daemon has no address', { ownAddresses: [''], host: '' }, false],
    [
      'another spelling of an IPv6 address, without its zone',
      { host: '[FE80:0::1]:8443', ownAddresses: ['[fe80::1%eth0]:8443'] },
      true,
    ],
    ['a second address of the daemon', { ownAddresses: ['10.0.0.9:1', '10.0.0.1:8443'] }, true],
    [
      'every caller on an open pre-init listener',
      { listener: 'pre-init', preInitTrustsEverybody: true, certificate: undefined, host: 'x' },
      true,
    ],
    [
      'no unknown caller on a restricted pre-init listener',
      { listener: 'pre-init', certificate: undefined },
      false,
    ],
    [
      'no unknown caller on another listener while the pre-init listener is open',
      { preInitTrustsEverybody: true, certificate: undefined },
      false,
    ],
  ])('trusts %s', (_what, changes, trusted) => {
    expect(decideTrust({ ...member, ...changes }).trusted).toBe(trusted);
  });

  it('does not check the Host header of a caller without a certificate', () => {
    const untrusted: TrustInput = {
      ...member,
      certificate: undefined,
      get ownAddresses(): string[] {
        throw new Error('the addresses were read');
      },
    };
    expect(decideTrust(untrusted).trusted).toBe(false);
  });

  it('does not match a malformed host with a missing address', () => {
    expect(decideTrust({ ...member, host: '[', ownAddresses: [''] }).trusted).toBe(false);
  });

  it('identifies the calling member', () => {
    expect(decideTrust(member).peer).toEqual({
      name: 'c2',
      address: '10.0.0.2:8443',
      fingerprint: 'aa',
    });
  });
});
