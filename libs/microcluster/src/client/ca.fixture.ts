/** Issues certificates from a new CA, with OpenSSL. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import type { KeyPair } from '../state/certificates/generate.js';

/** Returns the key pair `ca`, and one for each host name. It also leaves them in `directory`, as `NAME.crt` and `NAME.key`. */
export async function signedByCa(
  directory: string,
  names: readonly string[],
): Promise<Record<string, KeyPair>> {
  const run = promisify(execFile);
  const file = (name: string) => path.join(directory, name);
  const curve = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-384', '-nodes'];
  const issue = async (name: string, extra: string[]) => {
    const out = ['-keyout', file(`${name}.key`), '-out', file(`${name}.crt`)];
    await run('openssl', ['req', '-x509', ...curve, ...out, '-subj', `/CN=${name}`, ...extra]);
    const [certificate, privateKey] = await Promise.all([
      readFile(file(`${name}.crt`), 'utf8'),
      readFile(file(`${name}.key`), 'utf8'),
    ]);
    return [name, { certificate, privateKey }] as const;
  };
  const ca = await issue('ca', []);
  const leaves: (readonly [string, KeyPair])[] = [];
  for (const name of names) {
    const signer = ['-CA', file('ca.crt'), '-CAkey', file('ca.key')];
    const extensions = [
      '-addext',
      `subjectAltName=DNS:${name}`,
      '-addext',
      'basicConstraints=CA:FALSE',
    ];
    leaves.push(await issue(name, [...signer, ...extensions]));
  }
  return Object.fromEntries([ca, ...leaves]);
}
