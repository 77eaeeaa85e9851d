/** Generates certificates with the OpenSSL command line, as an operator would. */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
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
