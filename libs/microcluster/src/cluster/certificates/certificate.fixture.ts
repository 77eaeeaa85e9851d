/** Generates certificates with the OpenSSL command line, as an operator would. */
import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import forge from 'node-forge';
import type { KeyPair } from '../../state/certificates/generate.js';

/** @param options for `openssl req -x509`, such as the key type and extensions */
export async function opensslKeyPair(...options: readonly string[]): Promise<KeyPair> {
  const directory = await mkdtemp(path.join(tmpdir(), 'openssl-'));
  const [crt, key] = ['crt', 'key'].map((name) => path.join(directory, name));
  try {
    const request = ['req', '-x509', '-nodes', '-days', '30', '-subj', '/CN=c1'];
    const files = ['-out', `${crt}`, '-keyout', `${key}`];
    const names = ['-addext', 'subjectAltName=DNS:c1'];
    await promisify(execFile)('openssl', [...request, ...names, ...files, ...options]);
    const [certificate, privateKey] = await Promise.all(
      [crt, key].map((file) => readFile(`${file}`, 'utf8')),
    );
    return { certificate: `${certificate}`, privateKey: `${privateKey}` };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** The options for a key on an elliptic curve. */
export function onCurve(name: string): readonly string[] {
  return ['-newkey', 'ec', '-pkeyopt', `ec_paramgen_curve:${name}`];
}

/** Issues certificates for one key, at dates that the OpenSSL command line cannot set. Only `dns` is no CA. */
export function datedIssuer() {
  const dayMs = 86_400_000;
  const pair = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = String(pair.privateKey.export({ format: 'pem', type: 'pkcs8' }));
  const privateKey = forge.pki.privateKeyFromPem(key);
  /** The certificate is valid for ten days, from `start` days after now. */
  const issue = (name: string, issuer: string, start = -5): string => {
    const certificate = forge.pki.createCertificate();
    certificate.publicKey = forge.pki.setRsaPublicKey(privateKey.n, privateKey.e);
    certificate.serialNumber = '01';
    certificate.validity.notBefore = new Date(Date.now() + start * dayMs);
    certificate.validity.notAfter = new Date(Date.now() + (start + 10) * dayMs);
    certificate.setSubject([{ name: 'commonName', value: name }]);
    certificate.setIssuer([{ name: 'commonName', value: issuer }]);
    certificate.setExtensions([
      { name: 'basicConstraints', cA: name !== 'dns' },
      { name: 'subjectAltName', altNames: [{ type: 2, value: 'dns' }] },
    ]);
    certificate.sign(privateKey, forge.md.sha256.create());
    return forge.pki.certificateToPem(certificate);
  };
  return { key, issue };
}
