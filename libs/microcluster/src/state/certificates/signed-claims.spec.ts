import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { SignedFormat } from './signed-claims.js';

const schema = z.object({ name: z.string() });
const format = new SignedFormat('x_', 'one', schema);

const generators = {
  ec: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  rsa: () => generateKeyPairSync('rsa', { modulusLength: 1024 }),
  ed25519: () => generateKeyPairSync('ed25519'),
};

function keyPair(type: keyof typeof generators) {
  const { publicKey, privateKey } = generators[type]();
  return {
    publicKey: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

describe.each(['ec', 'rsa', 'ed25519'] as const)('with an %s key', (type) => {
  const { publicKey, privateKey } = keyPair(type);
  const text = format.sign({ name: 'Zoë' }, privateKey);

  it('verifies the claims', () => {
    expect(format.read(text)?.claims).toEqual({ name: 'Zoë' });
    expect(format.read(text)?.isSignedBy(publicKey)).toBe(true);
  });

  it('rejects another prefix, and text around the claims', () => {
    for (const changed of [text.replace('x_', 'y_'), text.replace('x_', 'x_ '), `${text} `]) {
      expect(format.read(changed)).toBeUndefined();
    }
  });

  it('rejects other claims, another key, another context and a cut signature', () => {
    const [payload] = format.sign({ name: 'root' }, privateKey).split('.');
    expect(format.read(`${payload}.${text.split('.')[1]}`)?.isSignedBy(publicKey)).toBe(false);
    expect(format.read(text)?.isSignedBy(keyPair('ec').publicKey)).toBe(false);
    expect(new SignedFormat('x_', 'two', schema).read(text)?.isSignedBy(publicKey)).toBe(false);
    expect(format.read(text.slice(0, -9))?.isSignedBy(publicKey)).toBe(false);
  });
});

it.each(['', 'x_', 'x_e30', 'x_e30.AA', 'x_AAAA.AA', 'x_bnVsbA.AA'])('cannot read %j', (text) => {
  expect(format.read(text)).toBeUndefined();
});
