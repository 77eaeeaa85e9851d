/** Tests the trust list: fingerprints, validity periods, and detection of removed peers. */
import { X509Certificate } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import type { TlsIdentity } from '../../node-host.js';
import { selfSigned } from '../../transport/certificates.fixture.js';
import { Trust } from './trust.js';

const DAY_MS = 86_400_000;

describe('Trust', () => {
  let one: TlsIdentity;
  let two: TlsIdentity;
  let cluster: TlsIdentity;

  beforeAll(() => {
    one = selfSigned('one');
    two = selfSigned('two');
    cluster = selfSigned('cluster');
  });

  const trusting = (...peers: TlsIdentity[]) =>
    new Trust({
      identity: one,
      serving: cluster,
      trustedServers: [cluster.certificate],
      trustedPeers: peers.map((peer) => peer.certificate),
    });

  it('accepts a listed certificate by its fingerprint', () => {
    const trust = trusting(one);

    expect(trust.accepts(new X509Certificate(one.certificate))).toBe(true);
    expect(trust.accepts(new X509Certificate(two.certificate))).toBe(false);
  });

  it('rejects a certificate outside its validity period', () => {
    const trust = trusting(one);
    const certificate = new X509Certificate(one.certificate);
    const now = Date.now();

    expect(trust.accepts(certificate, now - DAY_MS)).toBe(false);
    expect(trust.accepts(certificate, now + 9 * DAY_MS)).toBe(true);
    expect(trust.accepts(certificate, now + 11 * DAY_MS)).toBe(false);
  });

  it('distinguishes a removed peer from an added one', () => {
    expect(trusting(one, two).keepsPeersOf(trusting(one))).toBe(true);
    expect(trusting(two).keepsPeersOf(trusting(one, two))).toBe(false);
  });
});
