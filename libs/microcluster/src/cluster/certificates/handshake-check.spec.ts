import { describe, expect, it } from 'vitest';
import { onCurve, opensslKeyPair } from './certificate.fixture.js';
import { checkNewKeyPair, wireOf } from './check-key-pair.js';
import { checkHandshake } from './handshake-check.js';

describe('a new key pair', () => {
  it.each([
    ['Ed25519', ['-newkey', 'ed25519']],
    ['RSA', ['-newkey', 'rsa:2048']],
    ['P-521', onCurve('P-521')],
    ['P-256, for servers only', [...onCurve('P-256'), '-addext', 'extendedKeyUsage=serverAuth']],
  ])('may be of type %s', async (_kind, options) => {
    const pair = await opensslKeyPair(...options);
    expect(await checkHandshake(pair, 'server')).toBeUndefined();
    expect(await checkHandshake(pair, 'client')).toBeUndefined();
  });

  it.each(['secp256k1', 'brainpoolP256r1', 'secp224r1'])(
    'is rejected on the curve %s, which TLS 1.3 does not support',
    async (curve) => {
      const pair = await opensslKeyPair(...onCurve(curve));
      for (const role of ['server', 'client'] as const) {
        expect(await checkHandshake(pair, role)).toContain(
          'TLS 1.3 does not support this key type',
        );
      }
    },
  );

  it('is rejected as the cluster certificate if it is issued only for clients or as a CA', async () => {
    for (const extension of ['extendedKeyUsage=clientAuth', 'keyUsage=critical,keyCertSign']) {
      const pair = await opensslKeyPair(...onCurve('P-256'), '-addext', extension);
      const requirements = { names: 'dns', now: new Date() } as const;
      await expect(
        checkNewKeyPair('cluster', wireOf(pair), requirements, 'server'),
      ).rejects.toThrow(
        'Failed to load TLS certificate "cluster": its key usage does not allow a TLS server',
      );
      await expect(
        checkNewKeyPair('server', wireOf(pair), requirements, 'client'),
      ).resolves.toEqual(pair);
    }
  });
});
